// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Json;

/// <summary>The messages that several routes use.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(string))]
[JsonSerializable(typeof(DockerError))]
[JsonSerializable(typeof(DockerCreated))]
[JsonSerializable(typeof(DockerObjectVersion))]
[JsonSerializable(typeof(DockerDriver))]
[JsonSerializable(typeof(DockerTlsInfo))]
internal sealed partial class CommonJson : JsonSerializerContext;
