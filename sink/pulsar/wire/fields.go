package wire

// This file has the numbers that the package uses from PulsarApi.proto. A constant's name is a
// prefix for its message, followed by the protocol's name. TestWireFieldsMatchTheProtocol in
// package pulsar checks each "Fields of" and "Values of" group against pulsar-client-go.

// Types of commands; the command's body is the field of the same number
// (PulsarApi.proto, BaseCommand).
const (
	cmdConnect                 = 2
	cmdConnected               = 3
	cmdSubscribe               = 4
	cmdProducer                = 5
	cmdSend                    = 6
	cmdSendReceipt             = 7
	cmdSendError               = 8
	cmdMessage                 = 9
	cmdAck                     = 10
	cmdFlow                    = 11
	cmdUnsubscribe             = 12
	cmdSuccess                 = 13
	cmdError                   = 14
	cmdCloseProducer           = 15
	cmdCloseConsumer           = 16
	cmdProducerSuccess         = 17
	cmdPing                    = 18
	cmdPong                    = 19
	cmdPartitionedMetadata     = 21
	cmdPartitionedAnswer       = 22
	cmdLookup                  = 23
	cmdLookupAnswer            = 24
	cmdConsumerStats           = 25
	cmdConsumerStatsAnswer     = 26
	cmdSeek                    = 28
	cmdGetLastMessageID        = 29
	cmdLastMessageID           = 30
	cmdGetSchema               = 34
	cmdGetSchemaAnswer         = 35
	cmdAuthChallenge           = 36
	cmdAuthResponse            = 37
	cmdGetOrCreateSchema       = 39
	cmdGetOrCreateSchemaAnswer = 40
)

// Fields of BaseCommand.
const baseType = 1

// Fields of MessageIdData.
const (
	idLedgerID = 1
	idEntryID  = 2
)

// Fields of KeyValue.
const (
	propertyKey   = 1
	propertyValue = 2
)

// Fields of MessageMetadata.
const (
	metadataProducerName           = 1
	metadataSequenceID             = 2
	metadataPublishTime            = 3
	metadataProperties             = 4
	metadataPartitionKey           = 6
	metadataCompression            = 8
	metadataUncompressedSize       = 9
	metadataNumMessagesInBatch     = 11
	metadataEventTime              = 12
	metadataSchemaVersion          = 16
	metadataPartitionKeyB64Encoded = 17
	metadataOrderingKey            = 18
	metadataHighestSequenceID      = 24
	metadataNullValue              = 25
)

// Fields of SingleMessageMetadata.
const (
	singleProperties             = 1
	singlePartitionKey           = 2
	singlePayloadSize            = 3
	singleCompactedOut           = 4
	singleEventTime              = 5
	singlePartitionKeyB64Encoded = 6
	singleSequenceID             = 8
	singleNullValue              = 9
)

// Fields of Schema.
const (
	schemaName       = 1
	schemaSchemaData = 3
	schemaType       = 4
	schemaProperties = 5
)

// Fields of CommandConnect.
const (
	connectClientVersion    = 1
	connectAuthData         = 3
	connectProtocolVersion  = 4
	connectAuthMethodName   = 5
	connectProxyToBrokerURL = 6
	connectFeatureFlags     = 10
)

// Fields of FeatureFlags.
const featureSupportsAuthRefresh = 1

// Fields of CommandConnected.
const connectedMaxMessageSize = 3

// Fields of CommandAuthResponse.
const (
	authClientVersion   = 1
	authResponse        = 2
	authProtocolVersion = 3
)

// Fields of AuthData.
const (
	credentialsAuthMethodName = 1
	credentialsAuthData       = 2
)

// Fields of CommandSuccess.
const successRequestID = 1

// Fields of CommandError.
const (
	errorRequestID = 1
	errorError     = 2
	errorMessage   = 3
)

// Fields of CommandPartitionedTopicMetadata.
const (
	partitionedTopic     = 1
	partitionedRequestID = 2
)

// PIP-344 added this field, which pulsar-client-go lacks.
const partitionedMetadataAutoCreationEnabled = 6

// Fields of CommandPartitionedTopicMetadataResponse.
const (
	partitionedAnswerPartitions = 1
	partitionedAnswerRequestID  = 2
	partitionedAnswerResponse   = 3
	partitionedAnswerError      = 4
	partitionedAnswerMessage    = 5
)

// Fields of CommandLookupTopic.
const (
	lookupTopic         = 1
	lookupRequestID     = 2
	lookupAuthoritative = 3
)

// Fields of CommandLookupTopicResponse.
const (
	lookupAnswerBrokerServiceURL       = 1
	lookupAnswerBrokerServiceURLTLS    = 2
	lookupAnswerResponse               = 3
	lookupAnswerRequestID              = 4
	lookupAnswerAuthoritative          = 5
	lookupAnswerError                  = 6
	lookupAnswerMessage                = 7
	lookupAnswerProxyThroughServiceURL = 8
)

// Fields of CommandProducer.
const (
	producerTopic                    = 1
	producerProducerID               = 2
	producerRequestID                = 3
	producerProducerName             = 4
	producerSchema                   = 7
	producerUserProvidedProducerName = 9
	producerProducerAccessMode       = 10
	producerTopicEpoch               = 11
)

// Fields of CommandProducerSuccess.
const (
	producerSuccessRequestID      = 1
	producerSuccessLastSequenceID = 3
	producerSuccessTopicEpoch     = 5
	producerSuccessProducerReady  = 6
)

// Fields of CommandSend.
const (
	sendProducerID        = 1
	sendSequenceID        = 2
	sendNumMessages       = 3
	sendHighestSequenceID = 6
)

// Fields of CommandSendReceipt.
const (
	receiptProducerID = 1
	receiptSequenceID = 2
	receiptMessageID  = 3
)

// Fields of CommandSendError.
const (
	sendErrorProducerID = 1
	sendErrorSequenceID = 2
	sendErrorError      = 3
	sendErrorMessage    = 4
)

// Fields of CommandCloseProducer.
const (
	closeProducerID = 1
	closeRequestID  = 2
)

// Fields of CommandSubscribe.
const (
	subscribeTopic                           = 1
	subscribeSubscription                    = 2
	subscribeSubType                         = 3
	subscribeConsumerID                      = 4
	subscribeRequestID                       = 5
	subscribeDurable                         = 8
	subscribeStartMessageID                  = 9
	subscribeReadCompacted                   = 11
	subscribeInitialPosition                 = 13
	subscribeForceTopicCreation              = 15
	subscribeStartMessageRollbackDurationSec = 16
)

// Fields of CommandFlow.
const (
	flowConsumerID     = 1
	flowMessagePermits = 2
)

// Fields of CommandMessage.
const (
	messageConsumerID = 1
	messageMessageID  = 2
)

// Fields of CommandAck.
const (
	ackConsumerID = 1
	ackAckType    = 2
	ackMessageID  = 3
)

// Fields of CommandSeek.
const (
	seekConsumerID         = 1
	seekRequestID          = 2
	seekMessagePublishTime = 4
)

// Fields of CommandConsumerStats.
const (
	statsRequestID  = 1
	statsConsumerID = 4
)

// Fields of CommandConsumerStatsResponse.
const (
	statsAnswerRequestID  = 1
	statsAnswerMsgBacklog = 15
)

// Fields of CommandGetLastMessageId.
const (
	lastConsumerID = 1
	lastRequestID  = 2
)

// Fields of CommandGetLastMessageIdResponse.
const (
	lastAnswerLastMessageID              = 1
	lastAnswerRequestID                  = 2
	lastAnswerConsumerMarkDeletePosition = 3
)

// Fields of CommandGetSchema.
const (
	getSchemaRequestID     = 1
	getSchemaTopic         = 2
	getSchemaSchemaVersion = 3
)

// Fields of CommandGetSchemaResponse.
const (
	getSchemaAnswerRequestID    = 1
	getSchemaAnswerErrorCode    = 2
	getSchemaAnswerErrorMessage = 3
	getSchemaAnswerSchema       = 4
)

// Fields of CommandGetOrCreateSchemaResponse.
const createSchemaAnswerSchemaVersion = 4

// Values of Schema.Type.
const (
	typeNone     = 0
	typeString   = 1
	typeJSON     = 2
	typeAvro     = 4
	typeKeyValue = 15
)

// Values of CommandPartitionedTopicMetadataResponse.LookupType.
const partitionedSuccess = 0

// Values of CommandLookupTopicResponse.LookupType.
const (
	lookupRedirect = 0
	lookupFailed   = 2
)

// Values of CommandSubscribe.SubType.
const (
	subTypeExclusive = 0
	subTypeFailover  = 2
)

// Values of CommandSubscribe.InitialPosition.
const positionEarliest = 1

// Values of CommandAck.AckType.
const ackCumulative = 1
