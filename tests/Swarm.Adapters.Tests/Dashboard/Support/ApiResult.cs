// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;

namespace Swarm.Dashboard.Tests.Support;

/// <summary>A dashboard response.</summary>
internal sealed record ApiResult(int Status, string Body, IReadOnlyDictionary<string, string> Headers)
{
    /// <summary>Gets the body as JSON.</summary>
    public JsonElement Json
    {
        get
        {
            using JsonDocument document = JsonDocument.Parse(Body);
            return document.RootElement.Clone();
        }
    }

    /// <summary>Gets the human-readable message of an error response.</summary>
    public string Error => GetText("error");

    public string GetText(string name) => Json.GetProperty(name).GetString()!;

    public string[] GetTexts(string name) => [.. Json.GetProperty(name).EnumerateArray().Select(static e => e.GetString()!)];
}
