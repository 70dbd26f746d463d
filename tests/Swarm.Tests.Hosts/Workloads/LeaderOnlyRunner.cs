// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Rpc;

namespace Swarm.Tests.Hosts;

/// <summary>Runs leader-only work without dependency injection.</summary>
internal static class LeaderOnlyRunner
{
    public static ClaimRunner Start(
        string[] names,
        Func<int, IRpcConnection> connect,
        Func<LeaderContext, CancellationToken, Task> run,
        IMailboxFactory mailboxes,
        string hostId,
        ILogger logger,
        LeaseTimes? times = null
    )
    {
        ClaimWork Create(string name) =>
            new KeyedWork(ClaimIds.OfWork(WorkKind.LeaderOnly, name), new(), (held, _) =>
                run(new LeaderContext(name, held.Claim.FencingToken), held.Cancellation.Token)
            );

        string id = string.Concat(hostId.Where(char.IsAsciiLetterOrDigit));
        var connection = new ClaimConnection(connect, static _ => false);
        var runner = new ClaimRunner([.. names.Select(Create)], connection, mailboxes, id, times ?? LeaseTimes.Default, logger);
        runner.Start([]);
        return runner;
    }
}
