// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking.Tests.Following;

/// <summary>A manager that sends three messages per stream, each after the previous one is acknowledged.</summary>
internal sealed class ScriptedManager : Networks.NetworksBase
{
    private const ulong Messages = 3;

    /// <summary>The session of each stream.</summary>
    public List<string> Sessions { get; } = [];

    /// <summary>The tasks that the node is stopping, one list per report.</summary>
    public List<string> Stopping { get; } = [];

    /// <summary>All acknowledged numbers, in order.</summary>
    public List<ulong> Acknowledged { get; } = [];

    /// <summary>The number of the message at which the first stream fails. By default, it doesn't fail.</summary>
    public ulong FailsAt { get; set; }

    /// <summary>The status of that failure. Defaults to the status that a leader change causes.</summary>
    public StatusCode Failure { get; set; } = StatusCode.Unavailable;

    /// <summary>How many reports the manager reads before it closes a stream, not counting the first. Defaults to 1.</summary>
    public int ReportsPerStream { get; set; } = 1;

    public override async Task Follow(
        IAsyncStreamReader<FollowNetworksRequest> requestStream,
        IServerStreamWriter<NetworkChanges> responseStream,
        ServerCallContext context
    )
    {
        Assert.True(await requestStream.MoveNext(context.CancellationToken));
        Assert.Equal(0ul, requestStream.Current.Applied);
        Sessions.Add(requestStream.Current.SessionId);
        Stopping.Add(string.Join(' ', requestStream.Current.StoppingTasks));
        for (ulong number = 1; number <= Messages; number++)
        {
            if (Sessions.Count == 1 && number == FailsAt)
            {
                throw new RpcException(new Status(Failure, "the stream has failed"));
            }

            await responseStream.WriteAsync(new NetworkChanges { Number = number, IsComplete = true });
            if (!await requestStream.MoveNext(context.CancellationToken))
            {
                return;
            }

            Acknowledged.Add(requestStream.Current.Applied);
        }

        // There are no more changes, so the stream stays open until the last report.
        for (int i = 0; i < ReportsPerStream && await requestStream.MoveNext(context.CancellationToken); i++)
        {
            Stopping.Add(string.Join(' ', requestStream.Current.StoppingTasks));
        }
    }
}
