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
/// Reads and writes the resources that placement plugins reserved for a container, such as a license. They are kept in a container label
/// because the cluster persists nothing itself. The container gets the same environment variables as a service task.
/// </summary>
internal static class ContainerReservations
{
    // A JSON array of pairs: [["license","s1"],["ssd",2]].
    private const string Label = "swarm.ext.v1.claims";

    /// <summary>Adds reservations to a container create request.</summary>
    /// <param name="body">The request body, which is modified in place.</param>
    /// <param name="reservations">The reservations, if any.</param>
    public static void Write(JsonObject body, IReadOnlyList<GenericResource> reservations)
    {
        // Drop any stale label. Some tools copy the old container's labels when they recreate it.
        (body["Labels"] as JsonObject)?.Remove(Label);
        if (reservations.Count == 0)
        {
            return;
        }

        if (body["Env"] is not JsonArray variables)
        {
            variables = new JsonArray();
            body["Env"] = variables;
        }

        variables.RemoveAll(static v => v.AsText().StartsWith(ReservedResources.VariablePrefix, StringComparison.Ordinal));
        foreach (string variable in ReservedResources.ToVariables(new ClusterTask { AssignedGenericResources = { reservations } }))
        {
            variables.Add((JsonNode?)variable);
        }

        if (body["Labels"] is not JsonObject labels)
        {
            labels = new JsonObject();
            body["Labels"] = labels;
        }

        labels[Label] = JsonFields.WriteText(reservations.Select(Describe).ToJson());
    }

    /// <summary>Reads reservations from a container's labels.</summary>
    /// <returns>The reservations. Malformed values are ignored because users can edit labels.</returns>
    public static IEnumerable<GenericResource> Read(SortedDictionary<string, string> labels)
    {
        string text = labels.TryGetValue(Label, out string? stored) ? stored : "";
        foreach (JsonNode? item in JsonFields.Parse(Encoding.UTF8.GetBytes(text)).AsItems())
        {
            if (item is not JsonArray reservation || reservation.Count != 2 || reservation[0].AsText() is not { Length: > 0 } kind)
            {
                continue;
            }

            if (reservation[1].AsText() is { Length: > 0 } name)
            {
                yield return PlacementReservation.Named(kind, name);
            }
            else if (reservation[1] is JsonValue number && number.TryGetValue(out long count) && count > 0)
            {
                yield return PlacementReservation.Counted(kind, count);
            }
        }
    }

    private static JsonArray Describe(GenericResource reservation) =>
        reservation.NamedResourceSpec is { } named
            ? new JsonArray([named.Kind, named.Value])
            : new JsonArray([reservation.DiscreteResourceSpec.Kind, reservation.DiscreteResourceSpec.Value]);
}
