// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace Swarm.Manager;

/// <summary>
/// Contains Raft messages in field 1. SwarmKit's <c>ProcessRaftMessageRequest</c> and <c>StreamRaftMessageRequest</c> contain one message,
/// and <c>swarm.ext.v1.RaftBatch</c> contains any number.
/// </summary>
internal sealed class RaftEnvelope : WireMessage<RaftEnvelope>
{
    private const uint MessageTag = (1 << 3) | 2;

    internal static readonly MessageParser<RaftEnvelope> Parser = new(static () => new RaftEnvelope());

    internal RaftEnvelope() { }

    internal RaftEnvelope(params IEnumerable<RaftMessageWire> messages) => Messages.AddRange(messages);

    internal List<RaftMessageWire> Messages { get; } = [];

    public override MessageDescriptor Descriptor => Api.StreamRaftMessageRequest.Descriptor;

    public override int CalculateSize()
    {
        int size = 0;
        foreach (RaftMessageWire message in Messages)
        {
            size += 1 + CodedOutputStream.ComputeMessageSize(message);
        }

        return size;
    }

    public override void InternalWriteTo(ref WriteContext output)
    {
        foreach (RaftMessageWire message in Messages)
        {
            output.WriteTag(MessageTag);
            output.WriteMessage(message);
        }
    }

    public override void InternalMergeFrom(ref ParseContext input)
    {
        uint tag;
        while ((tag = input.ReadTag()) != 0)
        {
            if (tag == MessageTag)
            {
                var message = new RaftMessageWire();
                input.ReadMessage(message);
                Messages.Add(message);
            }
            else
            {
                _ = UnknownFieldSet.MergeFieldFrom(null, ref input);
            }
        }
    }
}

/// <summary>The gRPC methods for Raft messages. Their requests use <see cref="RaftEnvelope"/>.</summary>
internal static class RaftMethods
{
    private const string Service = "docker.swarmkit.v1.Raft";

    private static readonly Marshaller<RaftEnvelope> Envelope = Of(RaftEnvelope.Parser);

    internal static readonly Method<RaftEnvelope, Api.ProcessRaftMessageResponse> Process = new(
        MethodType.Unary,
        Service,
        "ProcessRaftMessage",
        Envelope,
        Of(Api.ProcessRaftMessageResponse.Parser)
    );

    internal static readonly Method<RaftEnvelope, Api.StreamRaftMessageResponse> Stream = new(
        MethodType.ClientStreaming,
        Service,
        "StreamRaftMessage",
        Envelope,
        Of(Api.StreamRaftMessageResponse.Parser)
    );

    internal static readonly Method<Api.ResolveAddressRequest, Api.ResolveAddressResponse> Resolve = new(
        MethodType.Unary,
        Service,
        "ResolveAddress",
        Of(Api.ResolveAddressRequest.Parser),
        Of(Api.ResolveAddressResponse.Parser)
    );

    internal static readonly Method<RaftEnvelope, Api.Ext.RaftBatchAck> Link = new(
        MethodType.DuplexStreaming,
        "swarm.ext.v1.RaftLink",
        "Messages",
        Envelope,
        Of(Api.Ext.RaftBatchAck.Parser)
    );

    internal static readonly Method<Api.Ext.ProbeRequest, Api.Ext.ProbeResponse> Probe = new(
        MethodType.Unary,
        Link.ServiceName,
        "Probe",
        Of(Api.Ext.ProbeRequest.Parser),
        Of(Api.Ext.ProbeResponse.Parser)
    );

    private static Marshaller<T> Of<T>(MessageParser<T> parser)
        where T : IMessage<T> =>
        new(
            static (message, context) =>
            {
                context.SetPayloadLength(message.CalculateSize());
                message.WriteTo(context.GetBufferWriter());
                context.Complete();
            },
            context => parser.ParseFrom(context.PayloadAsReadOnlySequence())
        );
}
