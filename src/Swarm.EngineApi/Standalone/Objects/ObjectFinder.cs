// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Objects;

/// <summary>Finds the engines that have a network or volume.</summary>
internal static class ObjectFinder
{
    /// <summary>Finds the object on each engine.</summary>
    /// <param name="cluster">The engines.</param>
    /// <param name="path">The path of the list: <c>/networks/</c> or <c>/volumes/</c>.</param>
    /// <param name="reference">The name or id, for example <c>shop</c> or <c>node-1/bridge</c>.</param>
    /// <returns>The descriptions of the object. None if no engine has it.</returns>
    public static async Task<IReadOnlyList<EngineResult>> FindObjectsAsync(
        this StandaloneCluster cluster,
        EngineRequest request,
        string path,
        string reference
    )
    {
        (string engine, string name) = StandaloneRequests.SplitReference(reference);
        IReadOnlyList<EngineResult> found = name.Length == 0 ? [] : await cluster.FindAllAsync(request, path + EngineCall.Escape(name));
        EngineResult[] all = [.. found.Where(r => engine.Length == 0 || r.Engine.Name == engine)];

        // Engines also accept the start of an id. A complete name has priority.
        EngineResult[] exact = Array.FindAll(all, r => r.Json.GetText("Name") == name || r.Json.GetText("Id") == name);
        return exact.Length > 0 ? exact : all;
    }

    /// <summary>Finds one object for a change.</summary>
    /// <param name="cluster">The engines.</param>
    /// <param name="path">The path of the list: <c>/networks/</c> or <c>/volumes/</c>.</param>
    /// <param name="reference">The name or id.</param>
    /// <param name="missing">The error if no engine has the object.</param>
    /// <exception cref="EngineApiException">No engine or several engines have the object.</exception>
    public static async Task<EngineResult> FindObjectAsync(
        this StandaloneCluster cluster,
        EngineRequest request,
        string path,
        string reference,
        EngineApiException missing
    )
    {
        IReadOnlyList<EngineResult> found = await cluster.FindObjectsAsync(request, path, reference);
        if (found.Count == 0)
        {
            throw missing;
        }

        if (found.Count == 1 || ObjectList.IsShared(found[0].Json))
        {
            return found[0];
        }

        throw EngineApiException.BadRequest(
            $"{reference} is ambiguous ({found.Count} matches found): "
                + $"use {string.Join(" or ", found.Select(r => $"{r.Engine.Name}/{r.Json.GetText("Name")}"))}"
        );
    }
}
