// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Rpc;

namespace Swarmd;

/// <summary>Removes this node from its cluster, for <c>swarmd leave</c>.</summary>
internal static class LeaveCommand
{
    // This refusal has its own advice about --force.
    private const string LastCopyReason = "node-last-copy";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>Gets the option to leave even if the other managers cannot demote this node.</summary>
    public static Option<bool> Force { get; } =
        new("--force", "-f")
        {
            Description =
                "Leave even with the last copy of some data, without a quorum, or as the last manager, which destroys the cluster",
        };

    /// <summary>Throws unless the directory contains node state.</summary>
    /// <exception cref="SwarmException">FailedPrecondition: the directory contains no node state.</exception>
    public static void RequireNode(string stateDirectory)
    {
        if (!HasNode(stateDirectory))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{stateDirectory} does not contain a cluster node, so nothing was changed. Check --state-dir."
            );
        }
    }

    /// <summary>Determines whether a directory contains node state.</summary>
    public static bool HasNode(string stateDirectory)
    {
        // Leaving a cluster deletes these files but keeps the directory.
        string certificates = Path.Combine(stateDirectory, "certificates");
        return Directory.Exists(certificates)
            && (
                File.Exists(Path.Combine(certificates, CertificateDirectory.KeyFile))
                || Directory.EnumerateFiles(certificates, CertificateDirectory.CertificateFile + "*").Any()
            );
    }

    /// <summary>Leaves the cluster, timing out after 2 minutes.</summary>
    /// <param name="node">The node, which must already be started.</param>
    /// <param name="force">True to leave without coordinating with the other managers.</param>
    /// <param name="stop">Cancels the command.</param>
    /// <exception cref="SwarmException">The node could not leave the cluster.</exception>
    public static async Task LeaveAsync(SwarmNode node, bool force, CancellationToken stop)
    {
        if (!force && node.Status is { State: SwarmNodeState.Locked or SwarmNodeState.Failed } status)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{status.StateReason.TrimEnd('.')}. To leave the cluster without starting the node, add --force."
            );
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(Timeout);
        try
        {
            await node.LeaveAsync(force, limit.Token);
        }
        catch (SwarmException e) when (!force && e.Code == SwarmErrorCode.FailedPrecondition && e.Reason != LastCopyReason)
        {
            throw new SwarmException(
                e.Code,
                $"{e.Message.TrimEnd('.')}. To leave anyway, add --force. Removing the last manager destroys the cluster.",
                e
            );
        }
        catch (OperationCanceledException)
        {
            string why = stop.IsCancellationRequested
                ? "interrupted"
                : $"the other managers did not demote this node within {Timeout.TotalMinutes:0} minutes";
            throw new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                $"{why}: this node is still in the cluster. The other managers may still demote it when enough of them are reachable. "
                    + "Check with 'swarmctl node ls' on another manager, then run 'swarmd leave' again. To leave now, add --force."
            );
        }
    }
}
