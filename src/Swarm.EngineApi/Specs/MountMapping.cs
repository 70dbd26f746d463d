// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using BindOptions = Swarm.Api.Mount.Types.BindOptions;
using Consistency = Swarm.Api.Mount.Types.Consistency;
using MountType = Swarm.Api.Mount.Types.Type;
using Propagation = Swarm.Api.Mount.Types.BindOptions.Types.Propagation;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts container mounts. Unlike Docker, this API preserves all bind mount options.</summary>
[Mapper]
[UseStaticMapper(typeof(ValueMapping))]
internal static partial class MountMapping
{
    [MapperIgnoreTarget(nameof(DockerMount.ImageOptions))]
    [MapperIgnoreTarget(nameof(DockerMount.ClusterOptions))]
    public static partial DockerMount ToDocker(Mount? stored);

    /// <exception cref="EngineApiException">A value is unknown, or the mount is an image mount, which services don't support.</exception>
    public static partial Mount ToStored(DockerMount sent);

    private static string ToText(MountType stored) => EnumText.Write(stored);

    private static MountType ToMountType(string sent) => EnumText.Read<MountType>(sent, "MountType");

    private static string ToText(Propagation stored) => EnumText.Write(stored);

    private static Propagation ToPropagation(string sent) => EnumText.Read<Propagation>(sent, "MountPropagation");

    private static string ToText(Consistency stored) => stored == Consistency.Default ? "" : EnumText.Write(stored);

    private static Consistency ToConsistency(string sent) => EnumText.TryRead(sent, out Consistency value) ? value : Consistency.Default;

    [UserMapping(Default = true)]
    private static BindOptions? ToStored(DockerBindOptions? sent) => sent is null || sent == new DockerBindOptions() ? null : Copy(sent);

    private static partial BindOptions Copy(DockerBindOptions sent);

    // SwarmKit holds the options in a single string, so Docker encodes them as JSON ("null" if there are none).
    private static string? WriteOptions(List<List<string>>? options) =>
        options is { Count: > 0 } ? Encoding.UTF8.GetString(EngineJson.Write(options, escapesHtml: true).Span).TrimEnd('\n') : "";

    private static List<List<string>>? ReadOptions(string? text)
    {
        try
        {
            return string.IsNullOrEmpty(text) ? null : EngineJson.Read<List<List<string>>>(Encoding.UTF8.GetBytes(text));
        }
        catch (EngineApiException)
        {
            // Another client stored a value that can't be parsed. Like Docker, report no options.
            return null;
        }
    }
}
