// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Keeps a manager that lost its state directory from creating a second cluster, by listening for its former peers first. Use only on the
/// node's mailbox.
/// </summary>
/// <remarks>
/// The node has nothing left with which to authenticate them. Because the check precedes creation and stores nothing, an unauthenticated
/// peer can only delay a cluster that does not exist yet.
/// </remarks>
internal static class FormerClusterCheck
{
    // Twice the interval at which managers redial a lost member.
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    // The node's own startup competes for a small machine's CPUs too.
    private const double QuietShare = 0.7;

    /// <exception cref="SwarmException">FailedPrecondition: a node of an existing cluster called, or the address cannot be used.</exception>
    public static async Task RunAsync(NodeContext context, CancellationToken cancellationToken)
    {
        IPEndPoint listen = RpcAddress.ParseListen(context.Addresses.Listen);
        if (context.Dependencies.Identity is not NodeStateDirectory directory || IPAddress.IsLoopback(listen.Address) || listen.Port == 0)
        {
            return;
        }

        if (await WaitForCallerAsync(context, cancellationToken) is { } caller)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{directory.Path} does not contain a cluster node, but a node at {caller} expects a manager on this machine, so a new "
                    + "cluster would be a second one. Mount the directory's volume, or rejoin with --join-addr and the manager "
                    + "--join-token (in C#: SwarmNodeOptions.Cluster.JoinAddress and JoinToken). To create a cluster anyway, stop that "
                    + "node or run 'swarmd init' (in C#: set Cluster.IsOptional and call SwarmNode.CreateClusterAsync)."
            );
        }
    }

    private static async Task<string?> WaitForCallerAsync(NodeContext context, CancellationToken cancellationToken)
    {
        var caller = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var options = new RpcServerOptions
        {
            RemoteAddress = context.Addresses.Listen,
            RemoteAddressSetting = ManagerRunner.RemoteAddressSetting,
            RemoteApiName = "the check for an existing cluster",
            StartsOnDemand = true,
            UntrustedNodeCalled = address => caller.TrySetResult(address),
            StopGracePeriod = TimeSpan.Zero,
            Time = context.Time,
            Mailboxes = context.Dependencies.Mailboxes,
        };
        await using IAsyncDisposable server = await context.Dependencies.Transport.ServeAsync(
            options,
            context.CreateTemporaryCredentials(),
            cancellationToken
        );

        // On a slow machine, a call takes longer to be made and to be noticed, so only the time in which the process could run counts.
        long start = context.Time.GetTimestamp();
        TimeSpan listened = TimeSpan.Zero;
        while (!caller.Task.IsCompleted && listened < Duration && context.Time.GetElapsedTime(start) < MaxDuration)
        {
            Task step = Task.Delay(Step, context.Time, cancellationToken);

            // Virtual time stands still while a thread is busy.
            double share = context.Time == TimeProvider.System ? CpuShare.Measure(context.Time) : 1;
            await step;
            listened += share >= QuietShare ? Step : Step * share;
        }

        return caller.Task.IsCompleted ? await caller.Task : null;
    }
}
