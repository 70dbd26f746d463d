// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Membership = Swarm.Api.NodeSpec.Types.Membership;

namespace Swarm.EngineApi.Nodes;

/// <summary>Routes for listing, inspecting, updating and removing nodes.</summary>
internal sealed class NodeRoutes(ClusterAccess cluster, NodeList list, NodeSpecCache readSpecs)
{
    private const string Kind = "node";

    public static void Map(RouteGroup<NodeRoutes> routes)
    {
        routes.Get("/nodes", static (r, request) => r.ListAsync(request));
        routes.Get("/nodes/{id}", static (r, request) => r.GetAsync(request));
        routes.Post("/nodes/{id}/update", static (r, request) => r.UpdateAsync(request));
        routes.Delete("/nodes/{id}", static (r, request) => r.RemoveAsync(request));
    }

    private async Task GetAsync(EngineRequest request)
    {
        Node node = await cluster.FindAsync<Node>(request, Kind);
        readSpecs.Add(node);
        await request.WriteAsync(NodeMapping.ToDocker((await cluster.GetStatusesAsync(request))(node)));
    }

    private async Task ListAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("id", "label", "membership", "name", "node.label", "role");
        List<NodeRole> roles = EnumText.ReadFilter<NodeRole>(filters, "role");
        List<Membership> memberships = EnumText.ReadFilter<Membership>(filters, "membership");
        IEnumerable<Node> stored = (await cluster.ReadForListAsync(request, Kind)).All<Node>();
        Func<Node, Node> addStatus = await cluster.GetStatusesAsync(request);
        if (filters.Count == 0)
        {
            Node[] all = [.. stored.Select(addStatus)];
            await request.WriteAsync(list.Write(all), EngineJson.ContentType);
            return;
        }

        List<DockerNode> nodes =
        [
            .. ClusterObjects
                .InOrder(stored)
                .Where(n =>
                    filters.MatchesPrefix("id", n.Id)
                    && filters.MatchesPrefix("name", ObjectNaming.GetName(n))
                    && filters.MatchesLabels("label", n.Description?.Engine?.Labels)
                    && filters.MatchesLabels("node.label", n.Spec?.Annotations?.Labels)
                    && (roles.Count == 0 || roles.Contains(n.Role))
                    && (memberships.Count == 0 || memberships.Contains(n.Spec?.Membership ?? Membership.Pending))
                )
                .Select(addStatus)
                .Select(NodeMapping.ToDocker),
        ];
        await request.WriteAsync(nodes);
    }

    private async Task UpdateAsync(EngineRequest request)
    {
        DockerNodeSpec sent = await request.ReadAsync<DockerNodeSpec>();
        var version = new ObjectVersion { Index = request.ObjectVersion(Kind) };
        NodeSpec spec = NodeMapping.ToSpec(sent);
        Node node = await cluster.FindAsync<Node>(request, Kind);
        spec.Membership = node.Spec?.Membership ?? Membership.Accepted;
        if (readSpecs.Find(node.Id, version.Index) is { } read)
        {
            await cluster.GetClient(request).Nodes.UpdateAsync(node.Id, stored => Replace(stored, read, spec), request.Aborted);
        }
        else
        {
            await cluster.Control.UpdateNodeAsync(
                new UpdateNodeRequest
                {
                    NodeId = node.Id,
                    NodeVersion = version,
                    Spec = spec,
                },
                cancellationToken: request.Aborted
            );
        }

        await request.WriteEmptyAsync();
    }

    private static void Replace(NodeSpec stored, NodeSpec read, NodeSpec next)
    {
        if (!stored.Equals(read))
        {
            throw EngineErrors.Create(StatusCode.Unknown, SwarmKitTexts.OutOfSequence);
        }

        stored.Annotations = next.Annotations;
        stored.DesiredRole = next.DesiredRole;
        stored.Membership = next.Membership;
        stored.Availability = next.Availability;
    }

    private async Task RemoveAsync(EngineRequest request)
    {
        Node node = await cluster.FindAsync<Node>(request, Kind);
        await cluster.Control.RemoveNodeAsync(
            new RemoveNodeRequest { NodeId = node.Id, Force = request.Flag("force") },
            cancellationToken: request.Aborted
        );
        await request.WriteEmptyAsync();
    }
}

/// <summary>
/// Caches the serialized node list. Nodes rarely change, but every <c>docker</c> command that is waiting for a service polls the list five
/// times per second. Thread-safe.
/// </summary>
internal sealed class NodeList
{
    private volatile Written? _last;

    /// <summary>Serializes the list as JSON, ordered by ID.</summary>
    /// <param name="nodes">All nodes, with manager status filled in.</param>
    public ReadOnlyMemory<byte> Write(IReadOnlyList<Node> nodes)
    {
        // This comparison is cheap: stored nodes are immutable and match by reference. Only managers, which are copied to add their status,
        // are compared by value.
        if (_last is not { } last || !last.Nodes.SequenceEqual(nodes))
        {
            List<DockerNode> list = [.. ClusterObjects.InOrder(nodes).Select(NodeMapping.ToDocker)];
            _last = last = new Written(nodes, EngineJson.Write(list));
        }

        return last.Body;
    }

    private sealed record Written(IReadOnlyList<Node> Nodes, ReadOnlyMemory<byte> Body);
}
