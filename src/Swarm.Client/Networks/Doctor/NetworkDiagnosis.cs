// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Diagnoses problems from the check results and identifies who can fix them. Has no side effects.</summary>
internal static class NetworkDiagnosis
{
    private const string Operator = "a cluster operator";

    /// <summary>Creates the report.</summary>
    /// <param name="state">The cluster state.</param>
    /// <param name="networks">The networks that were checked, excluding the ingress network.</param>
    /// <param name="nodes">The per-node results.</param>
    /// <param name="ports">The results of probing published ports from this machine.</param>
    /// <param name="skipped">The networks that the probe tasks could not join, if any.</param>
    /// <returns>The report, with likely root causes listed first.</returns>
    public static NetworkReport Create(
        NetworkSnapshot state,
        IReadOnlyList<Network> networks,
        IReadOnlyList<NodeCheckResults> nodes,
        IReadOnlyList<PublishedPortResult> ports,
        IReadOnlyList<SkippedNetwork>? skipped = null
    )
    {
        IReadOnlyList<NetworkProblem> paths = PathDiagnosis.Find(state, networks, nodes);
        NetworkProblem[] problems =
        [
            .. (skipped ?? []).Select(Describe),
            .. FindWaitingTasks(state),
            .. FindWaitingNodes(nodes),
            .. nodes
                .Where(static n => n.Error.Length > 0 && !n.IsWaiting)
                .Select(static n => new NetworkProblem(
                    $"{n.Name} cannot check its networks: {n.Error}",
                    AdministratorOf(n.Name),
                    $"fix this on {n.Name}"
                )),
            .. FindFailures(nodes),
            .. paths,
            .. FindNames(state, networks, nodes),
            .. FindConnections(state, networks, nodes, isPathBroken: paths.Count > 0),
            .. PortDiagnosis.Find(nodes, ports, state.Nodes),
        ];
        return new NetworkReport(problems, FindUnchecked(state, networks, hasSkipped: skipped is { Count: > 0 }))
        {
            Nodes = nodes.Count(static n => n.Error.Length == 0),
            Names = Count(NetworkCheckKind.Name),
            Addresses = Count(NetworkCheckKind.Address),
            Ports = ports.Select(static p => (p.Target.Service.Id, p.Target.Port.TargetPort, p.Target.EndPoint.Port)).Distinct().Count(),
        };

        int Count(NetworkCheckKind kind) => nodes.SelectMany(n => n.Of(kind)).Select(static r => r.Check.Target).Distinct().Count();
    }

    /// <summary>Describes who is responsible for a node.</summary>
    internal static string AdministratorOf(string node) => $"the administrator of {node}";

    // The reason's first sentence describes the problem, and the rest suggests a fix.
    private static NetworkProblem Describe(SkippedNetwork skipped)
    {
        string[] sentences = skipped.Reason.Split(". ", 2);
        string advice =
            sentences.Length == 2 && sentences[1].Length > 0
                ? char.ToLowerInvariant(sentences[1][0]) + sentences[1][1..]
                : "fix this, then check the network again";
        return new NetworkProblem($"{sentences[0]}, so it was not checked", Operator, advice);
    }

    // A task stays NEW until its addresses and ports are allocated, which can fail if none are free. Tasks of removed services will never
    // start, so ignore them.
    private static IEnumerable<NetworkProblem> FindWaitingTasks(NetworkSnapshot state) =>
        from task in state.Tasks
        where task.DesiredState <= TaskState.Complete && task.ObservedState() == TaskState.New && task.GetProblem().Length > 0
        group task by (task.ServiceId, Reason: task.GetProblem()) into waiting
        let service = state.Services.FirstOrDefault(s => s.Id == waiting.Key.ServiceId)
        where service is not null || waiting.Key.ServiceId.Length == 0
        select new NetworkProblem(
            $"{(service is null ? "a standalone container cannot start" : NetworkCheckPlan.NameOf(service) + " cannot start a task")}: "
                + waiting.Key.Reason,
            Operator,
            "free up or add the missing resource. The tasks will then start automatically"
        );

    private static IEnumerable<NetworkProblem> FindWaitingNodes(IReadOnlyList<NodeCheckResults> nodes) =>
        from node in nodes
        where node.IsWaiting
        group node.Name by node.Error into names
        select new NetworkProblem(
            $"{NameText.List([.. names])} cannot check networks: {names.Key}",
            Operator,
            "free up or add the missing resource, then check again"
        );

    private static IEnumerable<NetworkProblem> FindFailures(IReadOnlyList<NodeCheckResults> nodes) =>
        from node in nodes
        from result in node.Of(NetworkCheckKind.Node)
        where result.Error.Length > 0
        select new NetworkProblem(
            $"{node.Name} reports: {result.Error.TrimEnd('.')}",
            AdministratorOf(node.Name),
            $"fix the problem that {node.Name} reports. The node retries automatically"
        );

    private static IEnumerable<NetworkProblem> FindNames(
        NetworkSnapshot state,
        IReadOnlyList<Network> networks,
        IReadOnlyList<NodeCheckResults> nodes
    )
    {
        Dictionary<string, HashSet<string>> expected = [];
        foreach (Network network in networks)
        {
            Service[] services = [.. NetworkCheckPlan.GetServices(state, network)];
            foreach (Service service in services)
            {
                // If other services use this name as an alias, it resolves to their addresses too.
                expected[NetworkCheckPlan.NameIn(service, network)] =
                [
                    .. services
                        .Where(s => s == service || HasAlias(s, network, NetworkCheckPlan.NameOf(service)))
                        .SelectMany(s => state.GetAddressesOf(s, network.Id))
                        .Select(static a => a.ToString()),
                ];
            }
        }

        foreach (NodeCheckResults node in nodes)
        {
            string advice = $"restart the node process on {node.Name}. Running tasks are not affected";
            NetworkCheckResult[] results = [.. node.Of(NetworkCheckKind.Name).Where(r => expected.ContainsKey(r.Check.Target))];
            if (results.Length > 0 && Array.TrueForAll(results, static r => r.Error.Length > 0))
            {
                yield return new NetworkProblem(
                    $"tasks on {node.Name} cannot resolve names: {results[0].Error}",
                    AdministratorOf(node.Name),
                    advice
                );
                continue;
            }

            string[] unknown = [.. results.Where(static r => r.Value.Length == 0).Select(static r => r.Check.Target)];
            if (unknown.Length > 0)
            {
                yield return new NetworkProblem(
                    $"tasks on {node.Name} cannot resolve these names: {NameText.List(unknown)}",
                    AdministratorOf(node.Name),
                    advice
                );
            }

            string[] wrong =
            [
                .. results
                    .Where(r => r.Value.Length > 0 && !expected[r.Check.Target].IsSupersetOf(r.Value.Split(',')))
                    .Select(r => $"{r.Check.Target} to {r.Value} instead of {string.Join(',', expected[r.Check.Target].Order())}"),
            ];
            if (wrong.Length > 0)
            {
                yield return new NetworkProblem($"tasks on {node.Name} resolve {NameText.List(wrong)}", AdministratorOf(node.Name), advice);
            }
        }
    }

    private static bool HasAlias(Service service, Network network, string name) =>
        service.Spec?.Task?.Networks.Any(n => n.Target == network.Id && n.Aliases.Contains(name, StringComparer.OrdinalIgnoreCase)) == true;

    private static IEnumerable<NetworkProblem> FindConnections(
        NetworkSnapshot state,
        IReadOnlyList<Network> networks,
        IReadOnlyList<NodeCheckResults> nodes,
        bool isPathBroken
    )
    {
        ILookup<string, string> failed = nodes
            .SelectMany(static n => n.Of(NetworkCheckKind.Connection), static (n, result) => (n.Name, Result: result))
            .Where(static f => f.Result.Error.Length > 0)
            .ToLookup(static f => f.Result.Check.Target, static f => f.Name);
        int tested = nodes.Count(static n => n.Of(NetworkCheckKind.Connection).Any());

        // If a node cannot encrypt, cross-node connections on encrypted networks are bound to fail, and the node already reports why.
        bool canEncrypt = !nodes.Any(static n => n.CannotEncrypt);
        foreach (Network network in networks.Where(n => canEncrypt || n.GetOption(NetworkObjects.EncryptedOption) is null))
        {
            foreach (Service service in NetworkCheckPlan.GetServices(state, network))
            {
                foreach (IPEndPoint endPoint in NetworkCheckPlan.GetEndPoints(service, network))
                {
                    string[] from = [.. failed[endPoint.ToString()]];
                    string name = NetworkCheckPlan.NameIn(service, network);
                    if (from.Length > 0 && from.Length == tested)
                    {
                        yield return new NetworkProblem(
                            $"{name} is not accepting connections on port {endPoint.Port}",
                            OwnerOf(service),
                            ListenAdvice(service, endPoint.Port)
                        );
                    }
                    else if (from.Length > 0 && !isPathBroken)
                    {
                        yield return new NetworkProblem(
                            $"tasks on {NameText.List(from)} cannot connect to {name} on port {endPoint.Port}, but tasks on other nodes can",
                            AdministratorOf(NameText.List(from)),
                            "restart the node process there. Running tasks are not affected"
                        );
                    }
                }
            }
        }
    }

    /// <summary>Describes who is responsible for a service.</summary>
    internal static string OwnerOf(Service service) => $"the owner of the service {NetworkCheckPlan.NameOf(service)}";

    /// <summary>Gets advice for a service that is not accepting connections.</summary>
    internal static string ListenAdvice(Service service, int port) =>
        $"check that its program listens on port {port} on all addresses, not only on 127.0.0.1. "
        + $"'swarmctl service logs {NetworkCheckPlan.NameOf(service)}' shows its output (in C#: Logs.ReadAsync)";

    // The label's first sentence explains why the node cannot join networks.
    private static string GetMissingPart(Node node) =>
        node.Description?.Engine?.Labels.TryGetValue(NodeProblems.NetworkLabel, out string? problem) == true
            ? problem.Split(". ")[0].TrimEnd('.')
            : "networks are not enabled there";

    private static IEnumerable<string> FindTranslated(NetworkSnapshot state)
    {
        ILookup<string, ClusterTask> tasks = state.Tasks.ToLookup(static t => t.ServiceId);
        IEnumerable<string> ofPorts =
            from service in state.Services
            from port in service.Endpoint?.Ports ?? []
            group $"{port.PublishedPort}/{port.Protocol.ToString().ToLowerInvariant()} of {NetworkCheckPlan.NameOf(service)}" by ClientAddressReports.GetSourceNatReason(
                service,
                port,
                state.Nodes,
                tasks[service.Id]
            ) into names
            where names.Key.Length > 0
            select $"client addresses are translated for {NameText.List([.. names])} because {names.Key}";

        // Client addresses are unknown, but they are often in the same subnet as the nodes.
        IEnumerable<string> ofRanges =
            from range in state.RunningTasks.Where(ClientAddresses.IsInIngress).SelectMany(ClientAddresses.GetOtherRanges).Distinct()
            let node = state.ReadyNodes.FirstOrDefault(n =>
                IPAddress.TryParse(ReportedAddress.GetDataPath(n), out IPAddress? at) && range.Contains(at)
            )
            where node is not null
            select $"client addresses in {range} are translated because a cluster network uses this range. {NameText.Of(node)} is also in "
                + "this range";
        return ofPorts.Concat(ofRanges);
    }

    private static List<string> FindUnchecked(NetworkSnapshot state, IReadOnlyList<Network> networks, bool hasSkipped)
    {
        var notes = new List<string>();
        if (!hasSkipped && !NetworkCheckPlan.HasNetworks(state, networks))
        {
            notes.Add("no running task uses a network, so the nodes had nothing to check");
        }

        ILookup<bool, Node> blind = state
            .ReadyNodes.Where(static n => !NetworkSnapshot.CanCheck(n))
            .ToLookup(static n => n.HasNetworkDriver(NetworkObjects.Overlay));
        notes.AddRange(
            blind[false]
                .GroupBy(static n => GetMissingPart(n), static n => NameText.Of(n))
                .Select(static names =>
                    $"{NameText.List([.. names])} cannot check networks: {names.Key}. Published ports do not work there"
                )
        );
        if (blind[true].Any())
        {
            string[] engines = [.. blind[true].Select(NameText.Of)];
            notes.Add($"{NameText.List(engines)} cannot check networks (Docker Engines). Only published ports were checked there");
        }

        string[] ofEngines = [.. state.DockerEngineNetworks.Select(static n => n.Spec?.Annotations?.Name ?? n.Id)];
        if (ofEngines.Length > 0)
        {
            notes.Add($"these networks were not checked because their tasks run on Docker Engines: {NameText.List(ofEngines)}");
        }

        string[] others =
        [
            .. state
                .UsedNetworks.ExceptBy(networks.Select(static n => n.Id), static n => n.Id)
                .Select(static n => n.Spec?.Annotations?.Name ?? n.Id)
                .Except(ofEngines),
        ];
        if (others.Length > 0)
        {
            notes.Add($"these networks were not checked: {NameText.List(others)}. Select them with --network");
        }

        string[] ports = [.. NetworkCheckPlan.GetUncheckedPorts(state)];
        if (ports.Length > 0)
        {
            notes.Add($"these published ports were not checked because only TCP ports can be probed: {NameText.List(ports)}");
        }

        notes.AddRange(FindTranslated(state));
        int addresses = state.GetAddresses(NetworkCheckPlan.IdsOf(state, networks)).Count;
        if (addresses > NetworkCheckPlan.MaxAddresses)
        {
            notes.Add($"only {NetworkCheckPlan.MaxAddresses} of {addresses} addresses were checked. Select fewer networks with --network");
        }

        return notes;
    }
}
