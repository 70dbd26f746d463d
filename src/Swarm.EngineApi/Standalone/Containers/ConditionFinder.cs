// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Standalone.Objects;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>Finds the engines that satisfy the placement conditions for a new container, network or volume.</summary>
internal static class ConditionFinder
{
    /// <summary>Finds the engines that satisfy each condition.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="body">The request body. Its object references are rewritten to engine-local names and IDs.</param>
    /// <param name="engine">The engine specified by the client, as in <c>--name node-1/web</c>, or an empty string.</param>
    /// <exception cref="EngineApiException">A condition is invalid, or a container does not exist.</exception>
    public static async Task<List<EngineCondition>> FindConditionsAsync(
        this StandaloneCluster cluster,
        EngineRequest request,
        CreateBody body,
        string engine
    )
    {
        var conditions = new List<EngineCondition>();
        if (engine.Length > 0)
        {
            PlacementExpression name = PlacementExpression.Parse("constraint", $"node=={engine}");
            conditions.Add(cluster.Use(state => state.FindByConstraint(name)));
        }

        foreach (PlacementExpression constraint in body.Constraints)
        {
            conditions.Add(cluster.Use(state => state.FindByConstraint(constraint)));
        }

        foreach (PlacementExpression affinity in body.Affinities)
        {
            conditions.Add(
                affinity.Key == "image"
                    ? await FindByImageAsync(cluster, request, affinity)
                    : cluster.Use(state => state.FindByAffinity(affinity))
            );
        }

        var names = new Dictionary<(ReferenceKind, string), string>();
        foreach ((ReferenceKind kind, string name) in body.GetReferences())
        {
            names[(kind, name)] = await AddReferenceAsync(cluster, request, kind, name, conditions);
        }

        body.RewriteReferences((kind, name) => names[(kind, name)]);
        return conditions;
    }

    // Returns the object's engine-local name.
    private static async Task<string> AddReferenceAsync(
        StandaloneCluster cluster,
        EngineRequest request,
        ReferenceKind kind,
        string reference,
        List<EngineCondition> conditions
    )
    {
        string text = $"{kind.ToString().ToLowerInvariant()} {reference}";
        if (kind == ReferenceKind.Container)
        {
            FoundContainer found = (await cluster.FindContainerAsync(request, reference)).Container;
            conditions.Add(new EngineCondition(text, IsPreference: false, new HashSet<string> { found.Engine.Id }));
            return found.Container.Id;
        }

        IReadOnlyList<EngineResult> objects = await cluster.FindObjectsAsync(
            request,
            kind == ReferenceKind.Network ? StandaloneNetworkRoutes.Start : StandaloneVolumeRoutes.Start,
            reference
        );
        (string engine, string name) = StandaloneRequests.SplitReference(reference);
        if (objects.Count > 0)
        {
            conditions.Add(new EngineCondition(text, IsPreference: false, objects.Select(static o => o.Engine.Id).ToHashSet()));
        }
        else if (engine.Length > 0)
        {
            // Let the engine handle it: a missing volume is created, and a missing network is an error.
            PlacementExpression selected = PlacementExpression.Parse("constraint", $"node=={engine}");
            conditions.Add(cluster.Use(state => state.FindByConstraint(selected)));
        }

        return name;
    }

    private static async Task<EngineCondition> FindByImageAsync(
        StandaloneCluster cluster,
        EngineRequest request,
        PlacementExpression affinity
    )
    {
        IReadOnlyList<EngineResult> lists = await cluster.FindAllAsync(request, "/images/json");
        return new EngineCondition(
            $"affinity {affinity}",
            affinity.IsPreference,
            lists
                .Where(list => affinity.Matches(list.Json.AsItems().SelectMany(GetNames)))
                .Select(static list => list.Engine.Id)
                .ToHashSet()
        );
    }

    // An image can be referenced with or without its tag.
    private static IEnumerable<string> GetNames(JsonNode? image)
    {
        string id = image.GetText("Id");
        string[] tags = [.. image.GetItems("RepoTags").Select(static t => t.AsText())];
        IEnumerable<string> names = tags.Select(static t => t[..Math.Max(0, t.LastIndexOf(':'))]);
        return [id, id[(id.IndexOf(':', StringComparison.Ordinal) + 1)..], .. tags, .. names];
    }
}

/// <summary>A placement condition and the engines that satisfy it.</summary>
/// <param name="Text">The condition as shown in error messages, for example <c>constraint storage==ssd</c>.</param>
/// <param name="IsPreference">True if the container can also run on other engines.</param>
/// <param name="Engines">The IDs of the matching engines.</param>
internal sealed record EngineCondition(string Text, bool IsPreference, IReadOnlySet<string> Engines);
