// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Manager;
using Swarm.Unix;
using Swarmd.DockerApi;

namespace Swarmd;

/// <summary>The swarmd options for joining a cluster or configuring a new one.</summary>
internal static class ClusterFlags
{
    private const uint MaxElectionTick = 10_000;

    // A busy manager can take over a minute to respond. Errors such as a wrong address or token fail startup sooner.
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromMinutes(3);

    private static readonly Option<string> JoinAddr = new("--join-addr")
    {
        Description =
            "Comma-separated addresses of managers to join, as HOST:PORT. Together with --join-token, also lets a node rejoin after "
            + "losing its state directory",
        DefaultValueFactory = static _ => "",
    };

    private static readonly Option<string> JoinToken = new("--join-token")
    {
        Description = "Join token. To get it, run 'swarmctl cluster inspect default' on a manager",
        DefaultValueFactory = static _ => "",
    };

    private static readonly Option<bool> AutoLock = new("--autolock")
    {
        Description = "Enable autolock for the new cluster. Managers then require --unlock-key or --unlock-key-file to start",
    };

    private static readonly Option<string[]> ExternalCa = new("--external-ca")
    {
        Description =
            "External CA that signs the new cluster's certificates, such as protocol=cfssl,url=https://ca:8888/api/v1/cfssl/sign. Can be "
            + "repeated",
        AllowMultipleArgumentsPerToken = false,
    };

    private static readonly Option<uint> ElectionTick = new("--election-tick")
    {
        Description =
            "Number of ticks without a leader before a manager starts an election. Must be greater than --heartbeat-tick and at most "
            + "10000. A tick is 300 ms, or 1 s if the cluster has SwarmKit managers",
        DefaultValueFactory = static _ => 10,
    };

    private static readonly Option<uint> HeartbeatTick = new("--heartbeat-tick")
    {
        Description = "Number of ticks between leader heartbeats",
        DefaultValueFactory = static _ => 1,
    };

    private static readonly Option<string[]> AddressPools = new("--default-addr-pool")
    {
        Description =
            "Address pool from which the new cluster allocates subnets. Can be repeated. Default: "
            + $"{new NewClusterOptions().AddressPools[0]}",
        AllowMultipleArgumentsPerToken = false,
    };

    private static readonly Option<int> SubnetSize = new("--default-addr-pool-mask-length")
    {
        Description = "Prefix length of subnets allocated from --default-addr-pool",
        DefaultValueFactory = static _ => new NewClusterOptions().SubnetSize,
    };

    private static readonly Option<int> DataPathPort = new("--data-path-port")
    {
        Description = "UDP port for task-to-task traffic in the new cluster (1024 to 49151)",
        DefaultValueFactory = static _ => new NewClusterOptions().DataPathPort,
    };

    private static readonly Option<bool> ForceNewCluster = new("--force-new-cluster")
    {
        Description = "Make this the only manager, keeping all state in its log. Use once, to recover from a permanent loss of quorum",
    };

    private static readonly Option<bool> NoNewCluster = new("--no-new-cluster")
    {
        Description =
            "Do not create a cluster if the state directory is empty, since it may have been lost. Create the cluster with 'swarmd init' "
            + "instead",
    };

    /// <summary>Gets all options.</summary>
    public static Option[] All =>
        [
            JoinAddr,
            JoinToken,
            .. ForNewClusters,
            .. StartupOnly,
            NoNewCluster,
            ElectionTick,
            HeartbeatTick,
            AddressPools,
            SubnetSize,
            DataPathPort,
        ];

    /// <summary>Gets the options that apply only when creating a cluster.</summary>
    public static Option[] ForNewClusters => [AutoLock, ExternalCa];

    /// <summary>Gets the options that apply only when starting a long-running node.</summary>
    public static Option[] StartupOnly => [ForceNewCluster];

    /// <summary>Determines whether the command line specifies a cluster to join.</summary>
    /// <param name="parsed">The command line.</param>
    /// <returns>True if a join address or token is set.</returns>
    public static bool HasClusterToJoin(ParseResult parsed) =>
        parsed.GetValue(JoinAddr)!.Length > 0 || parsed.GetValue(JoinToken)!.Length > 0;

    /// <summary>Checks whether starting the node would create a cluster despite --no-new-cluster.</summary>
    /// <param name="parsed">The command line.</param>
    /// <returns>An error message, or null if the node can start.</returns>
    public static string? FindMissingCluster(ParseResult parsed, string stateDirectory) =>
        !parsed.GetValue(NoNewCluster) || HasClusterToJoin(parsed) || DockerApiFlags.IsIdle(parsed) || LeaveCommand.HasNode(stateDirectory)
            ? null
            : $"{stateDirectory} does not contain a cluster node, and --no-new-cluster prevents creating a new cluster. To join a "
                + "cluster, or to rejoin after losing this directory, set --join-addr and --join-token. To create a new cluster, run "
                + "'swarmd init' once with the same options.";

    /// <summary>Reads the node options.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="isLeaving">True if the node is starting only to leave its cluster, and must not join or create one.</param>
    /// <returns>A delegate that applies the options.</returns>
    /// <exception cref="SwarmException">An --external-ca value is invalid.</exception>
    public static Action<SwarmNodeOptions> Read(ParseResult parsed, bool isLeaving)
    {
        Swarm.Api.ExternalCA[] authorities = isLeaving ? [] : [.. (parsed.GetValue(ExternalCa) ?? []).Select(ParseExternalCa)];
        return node =>
        {
            if (!isLeaving)
            {
                node.Cluster.JoinAddress = parsed.GetValue(JoinAddr)!;
                node.Cluster.JoinToken = parsed.GetValue(JoinToken)!;
                node.StartTimeout = JoinTimeout;
                node.NewCluster.AutoLock = parsed.GetValue(AutoLock);
                node.NewCluster.ExternalCas = authorities;
                node.Cluster.CanCreate = !parsed.GetValue(NoNewCluster);
                node.Recovery.ForceNewCluster = parsed.GetValue(ForceNewCluster);
            }

            node.NewCluster.AddressPools = parsed.GetValue(AddressPools) is { Length: > 0 } pools
                ? SplitPools(pools)
                : node.NewCluster.AddressPools;
            node.NewCluster.SubnetSize = parsed.GetValue(SubnetSize);
            node.NewCluster.DataPathPort = parsed.GetValue(DataPathPort);
        };
    }

    /// <summary>Reads the leader election timing options.</summary>
    /// <param name="parsed">The command line.</param>
    /// <returns>The manager's consensus options.</returns>
    /// <exception cref="SwarmException">An option is not valid.</exception>
    public static ManagerConsensusOptions ReadConsensus(ParseResult parsed)
    {
        uint electionTick = parsed.GetValue(ElectionTick);
        uint heartbeatTick = parsed.GetValue(HeartbeatTick);
        if (heartbeatTick < 1 || electionTick <= heartbeatTick || electionTick > MaxElectionTick)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"--election-tick {electionTick} must be greater than --heartbeat-tick {heartbeatTick} and at most {MaxElectionTick}. "
                    + "--heartbeat-tick must be at least 1. The recommended --election-tick is ten times --heartbeat-tick."
            );
        }

        // Containers can load a machine heavily and keep running without a leader, so a 3 to 6 s election timeout costs less than spurious
        // elections. An election still starts immediately if the leader's process exits.
        var options = new ManagerConsensusOptions { TickInterval = TimeSpan.FromMilliseconds(300) };
        options.Node.Core.ElectionTicks = (int)electionTick;
        options.Node.Core.HeartbeatTicks = (int)heartbeatTick;
        return options;
    }

    // Like Docker, accept a comma-separated list of pools.
    private static string[] SplitPools(string[] values) => [.. values.SelectMany(static v => v.Split(',')).Select(static v => v.Trim())];

    private static Swarm.Api.ExternalCA ParseExternalCa(string text)
    {
        try
        {
            return SpecParser.ParseExternalCa(text, UserFiles.ReadRequiredText);
        }
        catch (Exception e) when (e is SwarmException or IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"invalid value \"{text}\" for --external-ca: {e.Message}", e);
        }
    }
}
