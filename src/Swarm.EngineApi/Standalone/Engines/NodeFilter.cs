// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>
/// Handles the <c>node</c> list filter, as in <c>docker ps --filter node=node-1</c>. Engines don't support it, so it is stripped from the
/// forwarded query.
/// </summary>
internal static class NodeFilter
{
    private const string Key = "node";

    /// <summary>Separates the node filter from the rest of a query.</summary>
    /// <returns>
    /// The selected engine names or IDs (empty for all engines), the query to forward, and the remaining filters as JSON.
    /// </returns>
    /// <exception cref="EngineApiException">The filters are not valid.</exception>
    public static (IReadOnlyList<string> Engines, QueryString Query, string Filters) Split(IQueryCollection query)
    {
        string text = query["filters"].ToString();
        _ = Filters.Parse(text);
        var filters = JsonFields.Parse(Encoding.UTF8.GetBytes(text)) as JsonObject;
        string[] engines = filters?[Key] switch
        {
            JsonObject names => [.. names.Select(static n => n.Key)],
            JsonArray names => [.. names.Select(static n => n.AsText())],
            _ => [],
        };
        filters?.Remove(Key);
        string others = filters is { Count: > 0 } ? JsonFields.WriteText(filters) : "";
        var values = query
            .Where(static item => item.Key != "filters")
            .SelectMany(static item => item.Value.Select(value => KeyValuePair.Create(item.Key, value)));
        values = others.Length > 0 ? values.Append(KeyValuePair.Create("filters", (string?)others)) : values;
        return (engines, QueryString.Create(values), others);
    }
}
