// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;

namespace Swarm.Raft.Grpc.Wire;

/// <summary>The gRPC methods for Raft messages. Their requests use <see cref="RaftEnvelope"/>.</summary>
internal static class RaftMethods
{
    private const string Service = "docker.swarmkit.v1.Raft";

    private static readonly Marshaller<RaftEnvelope> Envelope = Of(RaftEnvelope.Parser);

    internal static readonly Method<RaftEnvelope, Api.ProcessRaftMessageResponse> Process = new(
        MethodType.Unary, Service, "ProcessRaftMessage", Envelope, Of(Api.ProcessRaftMessageResponse.Parser));

    internal static readonly Method<RaftEnvelope, Api.StreamRaftMessageResponse> Stream = new(
        MethodType.ClientStreaming, Service, "StreamRaftMessage", Envelope, Of(Api.StreamRaftMessageResponse.Parser));

    internal static readonly Method<Api.ResolveAddressRequest, Api.ResolveAddressResponse> Resolve = new(
        MethodType.Unary, Service, "ResolveAddress", Of(Api.ResolveAddressRequest.Parser), Of(Api.ResolveAddressResponse.Parser));

    internal static readonly Method<RaftEnvelope, Api.Ext.RaftBatchTaken> Link = new(
        MethodType.DuplexStreaming, "swarm.ext.v1.RaftLink", "Messages", Envelope, Of(Api.Ext.RaftBatchTaken.Parser));

    private static Marshaller<T> Of<T>(MessageParser<T> parser)
        where T : IMessage<T> => new(
            static (message, context) =>
            {
                context.SetPayloadLength(message.CalculateSize());
                message.WriteTo(context.GetBufferWriter());
                context.Complete();
            },
            context => parser.ParseFrom(context.PayloadAsReadOnlySequence()));
}
