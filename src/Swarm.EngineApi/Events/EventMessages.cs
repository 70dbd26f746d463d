// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Events;

/// <summary>A cluster event.</summary>
internal sealed record DockerEvent
{
    /// <summary>Gets or sets the object kind, such as <c>service</c>.</summary>
    public string Type { get; set; } = "";

    /// <summary>Gets or sets the action: create, update or remove.</summary>
    public string Action { get; set; } = "";

    public DockerEventActor Actor { get; set; } = new();

    [JsonPropertyName("scope")]
    [OmitEmpty]
    public string Scope { get; set; } = "";

    /// <summary>Gets or sets the timestamp in Unix seconds.</summary>
    [JsonPropertyName("time")]
    [OmitEmpty]
    public long Time { get; set; }

    /// <summary>Gets or sets the timestamp in Unix nanoseconds.</summary>
    [JsonPropertyName("timeNano")]
    [OmitEmpty]
    public long TimeNano { get; set; }
}

/// <summary>The object that an event is about.</summary>
internal sealed record DockerEventActor
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public Dictionary<string, string> Attributes { get; set; } = [];
}
