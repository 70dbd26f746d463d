// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Raft;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// Receives Raft messages through the <c>docker.swarmkit.v1.Raft</c> and <c>swarm.ext.v1.RaftLink</c> services. The caller's certificate
/// must match the message's sender, except for requests forwarded to the leader. Vote requests from a SwarmKit manager are accepted only if
/// it is reachable. This type is thread-safe.
/// </summary>
/// <param name="peers">Finds the members.</param>
/// <param name="transport">Checks whether a member can be reached.</param>
/// <param name="node">Returns the local Raft node, or null if there is none.</param>
internal sealed class RaftReceiver(IRaftPeerResolver peers, RaftTransport transport, Func<RaftNode?> node)
{
    /// <summary>Creates the gRPC definitions for both services.</summary>
    public IReadOnlyList<ServerServiceDefinition> Bind() =>
        [
            ServerServiceDefinition
                .CreateBuilder()
                .AddMethod(RaftMethods.Process, ProcessAsync)
                .AddMethod(RaftMethods.Stream, StreamAsync)
                .AddMethod(RaftMethods.Resolve, Resolve)
                .Build(),
            ServerServiceDefinition.CreateBuilder().AddMethod(RaftMethods.Link, LinkAsync).AddMethod(RaftMethods.Probe, Probe).Build(),
        ];

    // A demoted manager keeps its certificate, so without this check it could pose as a newly added member.
    private static void RequireManager(ServerCallContext context)
    {
        if (context.GetCaller() is { Role: CallerRole.Worker } caller)
        {
            throw new SwarmException(SwarmErrorCode.PermissionDenied, $"node {caller.NodeId} is no longer a manager");
        }
    }

    private Task<Api.ProcessRaftMessageResponse> ProcessAsync(RaftEnvelope request, ServerCallContext context)
    {
        ReceiveAll(request, context);
        return Task.FromResult(new Api.ProcessRaftMessageResponse());
    }

    private async Task<Api.StreamRaftMessageResponse> StreamAsync(IAsyncStreamReader<RaftEnvelope> chunks, ServerCallContext context)
    {
        while (await chunks.MoveNext(context.CancellationToken))
        {
            if (chunks.Current.Messages.Count > 0 && chunks.Current.Messages[0].ToMessage() is { Type: MessageType.MsgSnap } first)
            {
                await ReceiveSnapshotAsync(first, chunks, context);
                break;
            }

            ReceiveAll(chunks.Current, context);
        }

        return new Api.StreamRaftMessageResponse();
    }

    private async Task LinkAsync(
        IAsyncStreamReader<RaftEnvelope> batches,
        IServerStreamWriter<Api.Ext.RaftBatchAck> answers,
        ServerCallContext context
    )
    {
        transport.Features.Record(context.GetCaller().NodeId, context.RequestHeaders);
        while (await batches.MoveNext(context.CancellationToken))
        {
            ReceiveAll(batches.Current, context);
        }
    }

    private Task<Api.Ext.ProbeResponse> Probe(Api.Ext.ProbeRequest request, ServerCallContext context)
    {
        var response = new Api.Ext.ProbeResponse { Padding = MtuProbe.Echo(request.Padding) };
        ulong caller = FindCaller(context);
        if (caller != 0)
        {
            ulong leader = Member().Leader;
            response.Leader = transport.IsUnreachable(leader) ? 0 : leader;
            if (request.ProbeBack)
            {
                transport.Mailbox.Observe(transport.ProbeAsync(caller));
            }
        }

        return Task.FromResult(response);
    }

    private Task<Api.ResolveAddressResponse> Resolve(Api.ResolveAddressRequest request, ServerCallContext context)
    {
        RequireManager(context);
        return peers.Find(request.RaftId) is { } peer
            ? Task.FromResult(new Api.ResolveAddressResponse { Addr = peer.Address })
            : throw new SwarmException(SwarmErrorCode.NotFound, $"member {request.RaftId:x} is not in the raft group");
    }

    private void ReceiveAll(RaftEnvelope envelope, ServerCallContext context)
    {
        RaftNode to = Member();
        foreach (RaftMessageWire wire in envelope.Messages)
        {
            RaftMessage message = wire.ToMessage();
            CheckSender(message, context);
            switch (message.Type)
            {
                case MessageType.MsgProp or MessageType.MsgSnap:
                    // Proposals are not forwarded to the leader, and a snapshot never arrives in a batch.
                    break;
                case MessageType.MsgVote or MessageType.MsgPreVote when context.Method != RaftMethods.Link.FullName:
                    transport.Mailbox.Observe(ReceiveVoteRequestAsync(to, message));
                    break;
                default:
                    to.Receive(message);
                    break;
            }
        }

        if (envelope.Messages.Count > 0)
        {
            transport.OnReceived(envelope.Messages[0].ToMessage().From);
        }
    }

    private async Task ReceiveVoteRequestAsync(RaftNode to, RaftMessage message)
    {
        // SwarmKit managers may skip pre-votes, so one that nobody can reach would keep raising the term. Our own managers need no such check
        // and save its round trip: their pre-vote succeeds only if the response reaches them.
        if (await transport.IsHealthyAsync(message.From))
        {
            to.Receive(message);
        }
    }

    private async Task ReceiveSnapshotAsync(RaftMessage first, IAsyncStreamReader<RaftEnvelope> chunks, ServerCallContext context)
    {
        RaftNode to = Member();
        CheckSender(first, context);
        if (first.Snapshot is not { Index: > 0 } snapshot)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "a MsgSnap message must contain a snapshot");
        }

        using RaftIncomingSnapshot incoming = to.BeginSnapshot(first);
        do
        {
            foreach (RaftMessageWire wire in chunks.Current.Messages)
            {
                RaftMessage chunk = wire.ToMessage();
                if (
                    chunk.Type != MessageType.MsgSnap
                    || chunk.From != first.From
                    || chunk.Snapshot?.Index != snapshot.Index
                    || chunk.Snapshot.Term != snapshot.Term
                )
                {
                    throw new SwarmException(SwarmErrorCode.InvalidArgument, "the chunks of a snapshot must have the same metadata");
                }

                incoming.Write(wire.SnapshotData.Span);
            }
        } while (await chunks.MoveNext(context.CancellationToken));
        CheckSender(first, context);
        incoming.Complete();
        ConsensusLog.SnapshotReceived(transport.Logger, transport.Peers.Find(first.From)?.NodeId ?? $"{first.From:x}", snapshot.Index);
    }

    private RaftNode Member() =>
        node() ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, "this node is not currently a member of a raft group");

    private void CheckSender(in RaftMessage message, ServerCallContext context)
    {
        if (message.Type is MessageType.MsgReadIndex or MessageType.MsgTransferLeader && FindCaller(context) != 0)
        {
            // Followers forward these to the leader, so From is the original requester or the transfer target rather than the caller.
            return;
        }

        if (peers.IsRemoved(message.From))
        {
            transport.OnRemovedMember(message.From, context.GetCaller().NodeId);
            throw new SwarmException(SwarmErrorCode.NotFound, SwarmKitTexts.MemberRemoved);
        }

        if (peers.Find(message.From) is not { } sender || sender.IsOnlyReported)
        {
            RequireManager(context);
        }

        // A new member can send messages before its addition is applied here, so it may still be unknown. Managers never forward other Raft
        // messages.
        if (
            context.GetCaller() is { IsLocal: false } caller
            && (caller.ForwardedBy.Length > 0 || (peers.Find(message.From) is { } peer && caller.NodeId != peer.NodeId))
        )
        {
            throw new SwarmException(SwarmErrorCode.PermissionDenied, $"member {message.From:x} is not node {caller.NodeId}");
        }
    }

    /// <summary>Gets the caller's Raft ID, or 0 if it is not a member.</summary>
    private ulong FindCaller(ServerCallContext context)
    {
        if (context.GetCaller() is not { IsLocal: false, ForwardedBy.Length: 0 } caller)
        {
            return 0;
        }

        ConfState members = Member().Members;
        return members
            .Voters.Concat(members.VotersOutgoing)
            .Concat(members.Learners)
            .FirstOrDefault(id => peers.Find(id) is { } peer && peer.NodeId == caller.NodeId);
    }
}
