// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Systems;

namespace Swarm.EngineApi.Json;

/// <summary>The messages of events, and of the description of this node.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(DockerVersion))]
[JsonSerializable(typeof(DockerDiskUsage))]
[JsonSerializable(typeof(DockerEvent))]
internal sealed partial class SystemJson : JsonSerializerContext;
