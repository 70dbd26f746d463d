// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using BindOptions = Swarm.Api.Mount.Types.BindOptions;
using Consistency = Swarm.Api.Mount.Types.Consistency;
using MountType = Swarm.Api.Mount.Types.Type;
using TmpfsOptions = Swarm.Api.Mount.Types.TmpfsOptions;
using VolumeOptions = Swarm.Api.Mount.Types.VolumeOptions;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts the mounts of containers. Docker loses some options of bind mounts; this API keeps them.</summary>
internal static class MountMapping
{
    /// <summary>Converts a mount.</summary>
    public static DockerMount ToDocker(Mount stored) => new()
    {
        Type = EnumText.Write(stored.Type),
        Source = stored.Source,
        Target = stored.Target,
        ReadOnly = stored.Readonly,
        Consistency = stored.Consistency == Consistency.Default ? "" : EnumText.Write(stored.Consistency),
        BindOptions = stored.BindOptions is { } bind
            ? new()
            {
                Propagation = EnumText.Write(bind.Propagation),
                NonRecursive = bind.Nonrecursive,
                CreateMountpoint = bind.Createmountpoint,
                ReadOnlyNonRecursive = bind.Readonlynonrecursive,
                ReadOnlyForceRecursive = bind.Readonlyforcerecursive,
            }
            : null,
        VolumeOptions = stored.VolumeOptions is { } volume
            ? new()
            {
                NoCopy = volume.Nocopy,
                Labels = ObjectMapping.CopyMap(volume.Labels),
                Subpath = volume.Subpath,
                DriverConfig = ValueMapping.ToDocker(volume.DriverConfig),
            }
            : null,
        TmpfsOptions = stored.TmpfsOptions is { } tmpfs
            ? new() { SizeBytes = tmpfs.SizeBytes, Mode = tmpfs.Mode, Options = ReadOptions(tmpfs.Options) }
            : null,
    };

    /// <summary>Converts a mount from a client.</summary>
    /// <exception cref="EngineApiException">A value is unknown. Services cannot mount images.</exception>
    public static Mount ToStored(DockerMount sent) => new()
    {
        Type = EnumText.Read<MountType>(sent.Type, "MountType"),
        Source = sent.Source,
        Target = sent.Target,
        Readonly = sent.ReadOnly,
        Consistency = EnumText.TryRead(sent.Consistency, out Consistency consistency) ? consistency : Consistency.Default,
        BindOptions = sent.BindOptions is { } bind && bind != new DockerBindOptions()
            ? new BindOptions
            {
                Propagation = EnumText.Read<BindOptions.Types.Propagation>(bind.Propagation, "MountPropagation"),
                Nonrecursive = bind.NonRecursive,
                Createmountpoint = bind.CreateMountpoint,
                Readonlynonrecursive = bind.ReadOnlyNonRecursive,
                Readonlyforcerecursive = bind.ReadOnlyForceRecursive,
            }
            : null,
        VolumeOptions = sent.VolumeOptions is { } volume
            ? new VolumeOptions
            {
                Nocopy = volume.NoCopy,
                Labels = { volume.Labels ?? [] },
                Subpath = volume.Subpath,
                DriverConfig = ValueMapping.ToStored(volume.DriverConfig),
            }
            : null,
        TmpfsOptions = sent.TmpfsOptions is { } tmpfs
            ? new TmpfsOptions { SizeBytes = tmpfs.SizeBytes, Mode = tmpfs.Mode, Options = WriteOptions(tmpfs.Options) }
            : null,
    };

    // SwarmKit has one text for the options, so Docker stores them as JSON. It stores "null" if there are none.
    private static string WriteOptions(List<List<string>>? options) =>
        options is { Count: > 0 } ? Encoding.UTF8.GetString(EngineJson.Write(options, escapesHtml: true).Span).TrimEnd('\n') : "";

    private static List<List<string>>? ReadOptions(string text)
    {
        try
        {
            return text.Length == 0 ? null : EngineJson.Read<List<List<string>>>(Encoding.UTF8.GetBytes(text));
        }
        catch (EngineApiException)
        {
            // Another client wrote a text that Docker cannot read. Docker shows no options then.
            return null;
        }
    }
}
