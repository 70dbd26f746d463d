// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;

namespace Swarm.EngineApi.Tests.Support;

/// <summary>An Engine API response, with its exact body. Header names are case-insensitive.</summary>
internal sealed record EngineResponse(int Status, string Body, IReadOnlyDictionary<string, string> Headers)
{
    /// <summary>Gets the message of an error response.</summary>
    public string Error => Json.GetProperty("message").GetString()!;

    /// <summary>Gets the body as JSON.</summary>
    public JsonElement Json => JsonElement.Parse(Body);
}
