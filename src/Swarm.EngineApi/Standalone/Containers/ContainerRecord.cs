// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json.Nodes;
using Swarm.Api.Objects;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>An immutable snapshot of a container, as last reported by its engine.</summary>
internal sealed record ContainerRecord
{
    public required string Id { get; init; }

    /// <summary>Gets the name without the engine prefix.</summary>
    public required string Name { get; init; }

    /// <summary>Gets the image as the user wrote it.</summary>
    public required string Image { get; init; }

    public required string ImageId { get; init; }

    /// <summary>Gets the executable and its arguments.</summary>
    public required string Command { get; init; }

    /// <summary>Gets the creation time in Unix seconds.</summary>
    public required long CreatedAt { get; init; }

    /// <summary>Gets the state, for example <c>running</c>.</summary>
    public required string State { get; init; }

    public required IReadOnlyDictionary<string, string> Labels { get; init; }

    /// <summary>Gets the task that represents the container to the scheduler.</summary>
    public required ClusterTask Task { get; init; }

    /// <summary>Gets whether the container holds resources. Newly created containers count because they are about to start.</summary>
    public bool IsActive => State is not ("exited" or "dead" or "removing");

    /// <summary>Parses an engine's container inspect response.</summary>
    public static ContainerRecord Read(JsonNode container)
    {
        JsonNode? config = container.Get("Config");
        string id = container.GetText("Id");
        IEnumerable<string> command = [container.GetText("Path"), .. container.GetItems("Args").Select(static a => a.AsText())];
        return new ContainerRecord
        {
            Id = id,
            Name = container.GetText("Name").TrimStart('/'),
            Image = config.GetText("Image"),
            ImageId = container.GetText("Image"),
            Command = string.Join(' ', command),
            CreatedAt = ReadTime(container.GetText("Created")),
            State = container.Get("State").GetText("Status"),
            Labels = config.GetLabels(),
            Task = ContainerTasks.Create(id, config, container.Get("HostConfig")),
        };
    }

    private static long ReadTime(string text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? time.ToUnixTimeSeconds()
            : 0;
}
