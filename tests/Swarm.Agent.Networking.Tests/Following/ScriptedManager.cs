// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking.Tests.Following;

/// <summary>A manager that sends three messages in each stream, each after the acknowledgement of the previous one.</summary>
internal sealed class ScriptedManager : Networks.NetworksBase
{
    private const ulong Messages = 3;

    /// <summary>The session of each stream.</summary>
    public List<string> Sessions { get; } = [];

    /// <summary>The lists of tasks that the node stops, one for each report.</summary>
    public List<string> Stopping { get; } = [];

    /// <summary>All acknowledged numbers, in order.</summary>
    public List<ulong> Acknowledged { get; } = [];

    /// <summary>The first stream fails instead of sending the message with this number. Default: it does not fail.</summary>
    public ulong FailsAt { get; set; }

    /// <summary>The status of this failure. The default is the status after a change of leader.</summary>
    public StatusCode Failure { get; set; } = StatusCode.Unavailable;

    /// <summary>The number of reports after which the manager ends a stream, without the first report. Default: 1.</summary>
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

        // Nothing changes any more, so the stream stays open until the last report.
        for (int i = 0; i < ReportsPerStream && await requestStream.MoveNext(context.CancellationToken); i++)
        {
            Stopping.Add(string.Join(' ', requestStream.Current.StoppingTasks));
        }
    }
}
