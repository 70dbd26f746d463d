// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Objects;

/// <summary>Finds the engines that have a network or volume.</summary>
internal static class ObjectFinder
{
    /// <summary>Looks up an object on every engine.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="path">The collection path: <c>/networks/</c> or <c>/volumes/</c>.</param>
    /// <param name="reference">The name or ID, for example <c>shop</c> or <c>node-1/bridge</c>.</param>
    /// <returns>The response from each engine that has the object.</returns>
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

        // Engines also match ID prefixes, so prefer exact matches.
        EngineResult[] exact = Array.FindAll(all, r => r.Json.GetText("Name") == name || r.Json.GetText("Id") == name);
        return exact.Length > 0 ? exact : all;
    }

    /// <summary>Resolves a reference to a single object.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="path">The collection path: <c>/networks/</c> or <c>/volumes/</c>.</param>
    /// <param name="reference">The name or ID.</param>
    /// <param name="missing">The exception to throw if no engine has the object.</param>
    /// <exception cref="EngineApiException">The object doesn't exist, or the reference is ambiguous.</exception>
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
