// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Diagnoses packet loss between nodes and identifies disconnected tasks. Has no side effects.</summary>
internal static class PathDiagnosis
{
    // A network's MTU option applies between nodes. The task MTU is lower by the tunnel overhead, but never below MinTaskMtu.
    private const int TunnelHeaders = 50;
    private const int MinTaskMtu = 576;

    /// <summary>Finds the problems.</summary>
    /// <param name="state">The cluster state.</param>
    /// <param name="networks">The networks that were checked, excluding the ingress network.</param>
    /// <param name="nodes">The per-node results.</param>
    /// <returns>The problems. Each pair of nodes has at most one problem.</returns>
    public static IReadOnlyList<NetworkProblem> Find(
        NetworkSnapshot state,
        IReadOnlyList<Network> networks,
        IReadOnlyList<NodeCheckResults> nodes
    )
    {
        IReadOnlyDictionary<string, AddressOwner> owners = state.GetAddresses(NetworkCheckPlan.IdsOf(state, networks));

        // A node that cannot encrypt already reports why, so do not report the resulting packet loss separately.
        HashSet<string> withoutEncryption = [.. nodes.Where(static n => n.CannotEncrypt).Select(static n => n.Node.Id)];
        PathProbe[] all = (
            from node in nodes
            from result in node.Of(NetworkCheckKind.Address)
            where owners.ContainsKey(result.Check.Target)
            let owner = owners[result.Check.Target]
            where NetworkSnapshot.ShareNetworks(node.Node, owner.Node)
            let isEncrypted = owner.IsEncrypted && node.Node.Id != owner.Node.Id
            where !isEncrypted || !(withoutEncryption.Contains(node.Node.Id) || withoutEncryption.Contains(owner.Node.Id))
            select new PathProbe(node.Node, owner.Node, owner.Task, result, isEncrypted)
        ).ToArray();
        HashSet<(string From, string To)> lost = FindLost(all);

        // If only encrypted packets are lost between two nodes, the tasks are not the cause.
        HashSet<(string From, string To)> notEncrypted = FindLost(all.Where(static s => s.IsEncrypted));
        notEncrypted.ExceptWith(lost);
        PathProbe[] comparable = [.. all.Where(s => !s.IsEncrypted || !notEncrypted.Contains((s.From.Id, s.To.Id)))];
        const string Esp = "IP protocol 50 (ESP)";
        string tunnel = $"UDP port {state.TunnelPort.ToString(CultureInfo.InvariantCulture)}";
        return
        [
            .. FindBrokenNodes(all, lost),
            .. FindBrokenPaths(all, lost, "", all.Any(static s => s.IsEncrypted) ? $"{tunnel} and {Esp}" : tunnel),
            .. FindBrokenPaths(all, notEncrypted, " in encrypted networks", Esp),
            .. FindBrokenTasks(comparable, lost).Distinct(),
            .. FindMtuProblems(all),
        ];
    }

    // Finds the pairs of nodes between which no packet arrived.
    private static HashSet<(string From, string To)> FindLost(IEnumerable<PathProbe> sent) =>
        sent.GroupBy(static s => (s.From.Id, s.To.Id))
            .Where(static pair => pair.All(static s => s.IsLost))
            .Select(static pair => pair.Key)
            .ToHashSet();

    private static IEnumerable<NetworkProblem> FindBrokenNodes(PathProbe[] all, HashSet<(string From, string To)> lost) =>
        from node in all.Select(static s => s.From).DistinctBy(static n => n.Id)
        where lost.Contains((node.Id, node.Id))
        let name = NameText.Of(node)
        select new NetworkProblem(
            $"tasks on {name} are unreachable even from other tasks on {name}",
            NetworkDiagnosis.AdministratorOf(name),
            $"restart the node process on {name}. If that does not help, check its log for network errors"
        );

    private static IEnumerable<NetworkProblem> FindBrokenPaths(
        PathProbe[] all,
        HashSet<(string From, string To)> lost,
        string suffix,
        string traffic
    )
    {
        foreach ((Node one, Node other) in Pairs(all))
        {
            bool isThereLost = lost.Contains((one.Id, other.Id)),
                isBackLost = lost.Contains((other.Id, one.Id));
            if (!isThereLost && !isBackLost)
            {
                continue;
            }

            string first = NameText.Of(isThereLost ? one : other);
            string second = NameText.Of(isThereLost ? other : one);
            yield return new NetworkProblem(
                isThereLost && isBackLost
                    ? $"tasks on {first} and {second} cannot reach each other{suffix}"
                    : $"tasks on {first} cannot reach tasks on {second}{suffix}",
                $"the administrator of the firewalls between {first} and {second}",
                $"allow {traffic} between {ReportedAddress.GetDataPath(one)} and {ReportedAddress.GetDataPath(other)}, in both directions"
            );
        }
    }

    private static IEnumerable<NetworkProblem> FindBrokenTasks(PathProbe[] all, HashSet<(string From, string To)> lost)
    {
        // If the sender cannot reach anything on the task's node, the loss says nothing about the task itself.
        IEnumerable<IGrouping<string, PathProbe>> sentByTarget = all.Where(s => s.Task is not null && !lost.Contains((s.From.Id, s.To.Id)))
            .GroupBy(static s => s.Result.Check.Target);
        foreach (IGrouping<string, PathProbe> sent in sentByTarget)
        {
            PathProbe[] missing = [.. sent.Where(static s => s.IsLost)];
            if (missing.Length == 0)
            {
                continue;
            }

            ClusterTask receiver = missing[0].Task!;
            string task = receiver.Spec?.Attachment is null
                ? $"task {ObjectNaming.GetName(receiver)}"
                : receiver.DescribeAttachedContainer();
            string node = NameText.Of(missing[0].To);
            string[] from = [.. missing.Select(static s => NameText.Of(s.From)).Distinct().Order(StringComparer.Ordinal)];
            yield return missing.Length == sent.Count()
                ? DescribeBroken(receiver, task, node)
                : new NetworkProblem(
                    $"tasks on {NameText.List(from)} cannot reach the {task} on {node}, but can reach other tasks there",
                    NetworkDiagnosis.AdministratorOf(NameText.List(from)),
                    "restart the node process there. Running tasks are not affected"
                );
        }
    }

    // The cluster cannot replace a user-attached container.
    private static NetworkProblem DescribeBroken(ClusterTask receiver, string task, string node)
    {
        string description = $"the {task} on {node} has lost network connectivity";
        if (
            (receiver.ServiceId.Length == 0 || receiver.JobIteration is not null)
            && receiver.Spec?.Restart?.Condition == Swarm.Api.RestartPolicy.Types.RestartCondition.None
        )
        {
            return new NetworkProblem(description, "a cluster operator", "remove its sandbox, run or batch job, and start a new one");
        }

        return receiver.Spec?.Attachment is not null
            ? new NetworkProblem(description, NetworkDiagnosis.AdministratorOf(node), $"run 'docker restart' for this container on {node}")
            : new NetworkProblem(
                description,
                "a cluster operator",
                "replace the task: run 'swarmctl network doctor --repair' " + "(in C#: NetworkDoctor.RepairAsync)"
            )
            {
                TaskToReplace = receiver.Id,
            };
    }

    private static IEnumerable<NetworkProblem> FindMtuProblems(PathProbe[] all) =>
        from pair in Pairs(all)
        let sizes = all.Where(s => s.IsLimited && s.IsBetween(pair.One, pair.Other)).Select(static s => s.LargestPacket).ToArray()
        where sizes.Length > 0
        let one = NameText.Of(pair.One)
        let other = NameText.Of(pair.Other)
        let size = sizes.Min()
        select new NetworkProblem(
            $"packets larger than {size} bytes are dropped between tasks on {one} and {other}, so large responses never arrive",
            $"the administrator of the links between {one} and {other}",
            "allow larger packets on these links"
                + (size < MinTaskMtu ? "" : $", or recreate the networks with --opt {NetworkObjects.MtuOption}={size + TunnelHeaders}")
        );

    // Returns each unordered pair of distinct nodes, sorted by name.
    private static IEnumerable<(Node One, Node Other)> Pairs(PathProbe[] all) =>
        all.Where(static s => s.From.Id != s.To.Id)
            .Select(static s =>
                string.CompareOrdinal(NameText.Of(s.From), NameText.Of(s.To)) <= 0 ? (One: s.From, Other: s.To) : (One: s.To, Other: s.From)
            )
            .DistinctBy(static p => (p.One.Id, p.Other.Id))
            .OrderBy(static p => NameText.Of(p.One), StringComparer.Ordinal)
            .ThenBy(static p => NameText.Of(p.Other), StringComparer.Ordinal);

    /// <summary>The result of probing one address from one node.</summary>
    private sealed record PathProbe(Node From, Node To, ClusterTask? Task, NetworkCheckResult Result, bool IsEncrypted)
    {
        public bool IsLost => Result.Value.Length == 0;

        public bool IsLimited => !IsLost && Result.Error.Length > 0;

        public int LargestPacket => int.TryParse(Result.Value, NumberStyles.None, CultureInfo.InvariantCulture, out int bytes) ? bytes : 0;

        public bool IsBetween(Node one, Node other) => (From.Id == one.Id && To.Id == other.Id) || (From.Id == other.Id && To.Id == one.Id);
    }
}
