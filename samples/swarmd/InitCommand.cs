// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarmd;

/// <summary>Creates a cluster with this node as its first manager, for <c>swarmd init</c>.</summary>
internal static class InitCommand
{
    /// <summary>Verifies that the node can create a cluster.</summary>
    /// <param name="parsed">The command line.</param>
    /// <exception cref="SwarmException">The node already belongs to a cluster or is configured to join one.</exception>
    public static void RequireNoCluster(ParseResult parsed, string stateDirectory)
    {
        if (LeaveCommand.HasNode(stateDirectory))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{stateDirectory} already contains a cluster node, so nothing was changed. Start the node without 'init'."
            );
        }

        if (ClusterFlags.HasClusterToJoin(parsed))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the options specify a cluster to join (--join-addr, --join-token), so no new cluster was created. To join, start the node "
                    + "without 'init'. To create another cluster, remove these options."
            );
        }
    }

    /// <summary>Creates the cluster.</summary>
    /// <param name="node">The node, which must already be started.</param>
    /// <param name="stop">Cancels the command.</param>
    /// <exception cref="SwarmException">The cluster failed to start.</exception>
    public static async Task CreateAsync(SwarmNode node, CancellationToken stop)
    {
        await node.CreateClusterAsync(stop);
        JoinTokens tokens = (await node.Client.Clusters.GetAsync(node.ClusterId, stop)).RootCa.JoinTokens;
        string address = node.GetVotingManagers()[0].Addr;
        Console.WriteLine(
            $"""
            Created cluster {node.ClusterId}. Now start this node with the same options, but without 'init'.
            Other nodes join with --join-addr {address} and --join-token:
              Worker: {tokens.Worker}
              Manager: {tokens.Manager}
            """.ReplaceLineEndings()
        );
        if (await node.Client.Clusters.GetUnlockKeyAsync(stop) is { } key)
        {
            Console.WriteLine($"Autolock is enabled. You will need this unlock key to start a manager: {key}");
        }
    }
}
