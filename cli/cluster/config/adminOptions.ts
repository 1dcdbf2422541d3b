/**
 * The options of the admin port, at which commands such as `status` reach a server of actors. The
 * store serves those commands on its Redis port, so each option sets its `--redis` counterpart.
 */
import { type Command, Option } from 'commander';
import { listenAddressValue } from '../../optionValues.js';

/** Call it before adding a hook that reads the `--redis` options. */
export function addAdminPortOptions(serve: Command, defaultAddress: string): void {
  const options = [
    new Option(
      '--admin <address>',
      'with --machines: address for commands such as status, member and backup; ' +
        `default: ${defaultAddress}`,
    ).argParser(listenAddressValue),
    new Option(
      '--admin-without-password',
      'accept those commands from other machines without a password: they have full control',
    ),
    new Option('--admin-tls-cert <file>', 'certificate of the admin port, which then needs TLS'),
    new Option('--admin-tls-key <file>', 'key of that certificate'),
    new Option('--admin-tls-client-ca <file>', 'require certificates of this CA on the admin port'),
  ];
  for (const option of options) serve.addOption(option);
  serve.hook('preAction', () => {
    for (const option of options) {
      const name = option.attributeName();
      const counterpart = name.replace('admin', 'redis');
      const value: unknown = serve.getOptionValue(name);
      if (value === undefined) continue;
      // Two variables are no error, because an image may set one of them.
      if (serve.getOptionValueSource(counterpart) !== 'cli')
        serve.setOptionValue(counterpart, value);
      else if (serve.getOptionValueSource(name) === 'cli')
        serve.error(
          `error: give either ${option.long} or ${option.long!.replace('admin', 'redis')}`,
        );
    }
  });
}
