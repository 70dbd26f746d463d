// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Engines;

/// <summary>A request that a <see cref="FaultyProxy"/> received.</summary>
/// <param name="Method">The HTTP method.</param>
/// <param name="Path">The path, without the API version.</param>
/// <param name="Query">The query, without the question mark.</param>
public sealed record ProxiedRequest(string Method, string Path, string Query)
{
    /// <summary>Gets the method and the path without its object's name or ID, such as <c>POST /containers/{id}/start</c>.</summary>
    public string Kind =>
        Path.Split('/')[1..] switch
        {
            [_] or ["swarm" or "system" or "build", _] or [_, "json" or "create" or "prune" or "load" or "get"] => $"{Method} {Path}",
            ["images", _, .., not ("json" or "get" or "history" or "push" or "tag")] => $"{Method} /images/{{id}}",
            [string collection, _, .., string action] => $"{Method} /{collection}/{{id}}/{action}",
            string[] parts => $"{Method} /{parts[0]}/{{id}}",
        };

    /// <inheritdoc/>
    public override string ToString() => Query.Length == 0 ? $"{Method} {Path}" : $"{Method} {Path}?{Query}";
}
