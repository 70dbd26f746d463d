// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json.Nodes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Json;
using Swarm.Runtime.Internal;
using Swarm.Scheduler;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>
/// The things that placement plugins selected for a container, for example a licence. A label of the container stores them, because the
/// cluster itself stores nothing. The container gets the same variables as a task of a service.
/// </summary>
internal static class ContainerClaims
{
    // A list of pairs: [["licence","s1"],["ssd",2]].
    private const string Label = "swarm.ext.v1.claims";

    /// <summary>Adds the claims to a request that creates a container.</summary>
    /// <param name="body">The body of the request. It changes.</param>
    /// <param name="claims">The claims. Empty if no plugin selected anything.</param>
    public static void Write(JsonObject body, IReadOnlyList<GenericResource> claims)
    {
        // Some programs replace a container, and copy the labels of the former container.
        (body["Labels"] as JsonObject)?.Remove(Label);
        if (claims.Count == 0)
        {
            return;
        }

        if (body["Env"] is not JsonArray variables)
        {
            variables = new JsonArray();
            body["Env"] = variables;
        }

        variables.RemoveAll(static v => v.AsText().StartsWith(ClaimedResources.VariablePrefix, StringComparison.Ordinal));
        foreach (string variable in ClaimedResources.ToVariables(new ClusterTask { AssignedGenericResources = { claims } }))
        {
            variables.Add((JsonNode?)variable);
        }

        if (body["Labels"] is not JsonObject labels)
        {
            labels = new JsonObject();
            body["Labels"] = labels;
        }

        labels[Label] = JsonFields.WriteText(claims.Select(Describe).ToJson());
    }

    /// <summary>Reads the claims of a container.</summary>
    /// <returns>The claims. Users can change labels, so values of another form are ignored.</returns>
    public static IEnumerable<GenericResource> Read(SortedDictionary<string, string> labels)
    {
        string text = labels.TryGetValue(Label, out string? stored) ? stored : "";
        foreach (JsonNode? item in JsonFields.Parse(Encoding.UTF8.GetBytes(text)).AsItems())
        {
            if (item is not JsonArray { Count: 2 } claim || claim[0].AsText() is not { Length: > 0 } kind)
            {
                continue;
            }

            if (claim[1].AsText() is { Length: > 0 } name)
            {
                yield return PlacementClaim.Named(kind, name);
            }
            else if (claim[1] is JsonValue number && number.TryGetValue(out long count) && count > 0)
            {
                yield return PlacementClaim.Counted(kind, count);
            }
        }
    }

    private static JsonArray Describe(GenericResource claim) =>
        claim.NamedResourceSpec is { } named
            ? new JsonArray([named.Kind, named.Value])
            : new JsonArray([claim.DiscreteResourceSpec.Kind, claim.DiscreteResourceSpec.Value]);
}
