// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Services;
using Swarm.EngineApi.Tasks;

namespace Swarm.EngineApi.Json;

/// <summary>The messages of services and tasks.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(DockerService))]
[JsonSerializable(typeof(List<DockerService>))]
[JsonSerializable(typeof(DockerServiceCreated))]
[JsonSerializable(typeof(DockerServiceUpdated))]
[JsonSerializable(typeof(DockerTask))]
[JsonSerializable(typeof(List<DockerTask>))]
internal sealed partial class ServiceJson : JsonSerializerContext;
