// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>
/// The filter <c>node</c> of list requests, as in <c>docker ps --filter node=node-1</c>. Engines do not know it, so it is removed from the
/// query that they receive.
/// </summary>
internal static class NodeFilter
{
    private const string Key = "node";

    /// <summary>Splits the query of a list request.</summary>
    /// <returns>
    /// The names or ids of the engines, the query for them, and only the filters in it as a JSON text. No names mean all engines.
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
