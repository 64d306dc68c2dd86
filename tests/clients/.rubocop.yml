AllCops:
  NewCops: disable
  SuggestExtensions: false
# A migration lists its whole schema in one method.
Metrics:
  Enabled: false
Layout/LineLength:
  Max: 140
