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
internal static class ContainerReservations
{
    // A list of pairs: [["licence","s1"],["ssd",2]].
    private const string Label = "swarm.ext.v1.claims";

    /// <summary>Adds the reservations to a request that creates a container.</summary>
    /// <param name="body">The body of the request. It changes.</param>
    /// <param name="reservations">The reservations. Empty if no plugin selected anything.</param>
    public static void Write(JsonObject body, IReadOnlyList<GenericResource> reservations)
    {
        // Some programs replace a container, and copy the labels of the former container.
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

    /// <summary>Reads the reservations of a container.</summary>
    /// <returns>The reservations. Users can change labels, so values of another form are ignored.</returns>
    public static IEnumerable<GenericResource> Read(SortedDictionary<string, string> labels)
    {
        string text = labels.TryGetValue(Label, out string? stored) ? stored : "";
        foreach (JsonNode? item in JsonFields.Parse(Encoding.UTF8.GetBytes(text)).AsItems())
        {
            if (item is not JsonArray { Count: 2 } reservation || reservation[0].AsText() is not { Length: > 0 } kind)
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
