# The processor time of the README's loads, against the previous release.
step 'no load takes over a tenth more processor time than in the previous release'
npm run bench -- regression
