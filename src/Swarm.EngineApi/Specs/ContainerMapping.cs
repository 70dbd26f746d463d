// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using AppArmorMode = Swarm.Api.Privileges.Types.AppArmorOpts.Types.AppArmorMode;
using BindOptions = Swarm.Api.Mount.Types.BindOptions;
using Consistency = Swarm.Api.Mount.Types.Consistency;
using CredentialSpec = Swarm.Api.Privileges.Types.CredentialSpec;
using Isolation = Swarm.Api.ContainerSpec.Types.Isolation;
using MountType = Swarm.Api.Mount.Types.Type;
using Propagation = Swarm.Api.Mount.Types.BindOptions.Types.Propagation;
using SeccompMode = Swarm.Api.Privileges.Types.SeccompOpts.Types.SeccompMode;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts the specs of containers. The credentials for the registry are not a part of the Engine API's spec.</summary>
[Mapper]
[UseStaticMapper(typeof(ValueMapping))]
[UseStaticMapper(typeof(MountMapping))]
[UseStaticMapper(typeof(PrivilegesMapping))]
internal static partial class ContainerMapping
{
    /// <summary>Converts a container, without the references that have no target.</summary>
    [UserMapping(Ignore = true)]
    public static DockerContainerSpec ToDocker(ContainerSpec stored)
    {
        DockerContainerSpec container = Copy(stored);
        container.Secrets?.RemoveAll(static s => s.File is null);
        container.Configs?.RemoveAll(static c => c.File is null && c.Runtime is null);
        return container;
    }

    /// <exception cref="EngineApiException">The spec is not valid.</exception>
    [MapperIgnoreTarget(nameof(ContainerSpec.PullOptions))]
    [MapperIgnoreTarget(nameof(ContainerSpec.PidsLimit))]
    public static partial ContainerSpec ToStored(DockerContainerSpec sent);

    private static partial DockerContainerSpec Copy(ContainerSpec stored);

    private static string ToText(Isolation stored) => EnumText.Write(stored);

    private static Isolation ToIsolation(string sent) => EnumText.Read<Isolation>(sent, "Isolation");

    private static DockerRuntimeTarget ToDocker(RuntimeTarget _) => new();

    private static partial FileTarget ToStored(DockerFileTarget sent);

    private static ConfigReference ToStored(DockerConfigReference sent) =>
        (sent.File, sent.Runtime) switch
        {
            (null, null) => throw EngineApiException.BadRequest("invalid Config: either File or Runtime should be set"),
            ({ } file, null) => new()
            {
                ConfigId = sent.ConfigId,
                ConfigName = sent.ConfigName,
                File = ToStored(file),
            },
            (null, not null) => new()
            {
                ConfigId = sent.ConfigId,
                ConfigName = sent.ConfigName,
                Runtime = new RuntimeTarget(),
            },
            _ => throw EngineApiException.BadRequest("invalid Config: cannot specify both File and Runtime"),
        };
}

/// <summary>Converts the mounts of containers. Docker loses some options of bind mounts; this API keeps them.</summary>
[Mapper]
[UseStaticMapper(typeof(ValueMapping))]
internal static partial class MountMapping
{
    [MapperIgnoreTarget(nameof(DockerMount.ImageOptions))]
    [MapperIgnoreTarget(nameof(DockerMount.ClusterOptions))]
    public static partial DockerMount ToDocker(Mount? stored);

    /// <exception cref="EngineApiException">A value is unknown. Services cannot mount images.</exception>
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

    // SwarmKit has one text for the options, so Docker stores them as JSON. It stores "null" if there are none.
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
            // Another client wrote a text that Docker cannot read. Docker shows no options then.
            return null;
        }
    }
}

/// <summary>Converts the privileges of containers.</summary>
[Mapper]
[UseStaticMapper(typeof(ValueMapping))]
internal static partial class PrivilegesMapping
{
    public static partial DockerPrivileges ToDocker(Privileges stored);

    /// <exception cref="EngineApiException">A value is not valid.</exception>
    public static partial Privileges ToStored(DockerPrivileges sent);

    private static string ToText(SeccompMode stored) => EnumText.Write(stored);

    private static SeccompMode ToSeccompMode(string sent) => EnumText.Read<SeccompMode>(sent, "SeccompMode");

    private static string ToText(AppArmorMode stored) => EnumText.Write(stored);

    private static AppArmorMode ToAppArmorMode(string sent) => EnumText.Read<AppArmorMode>(sent, "AppArmorMode");

    private static DockerCredentialSpec? ToDocker(CredentialSpec? stored) =>
        stored is { SourceCase: not CredentialSpec.SourceOneofCase.None }
            ? new()
            {
                Config = stored.Config,
                File = stored.File,
                Registry = stored.Registry,
            }
            : null;

    private static CredentialSpec ToStored(DockerCredentialSpec sent)
    {
        (string Name, string Value)[] sources = [("config", sent.Config), ("file", sent.File), ("registry", sent.Registry)];
        string[] given = [.. sources.Where(static s => s.Value.Length > 0).Select(static s => $"\"{s.Name}\"")];
        return given switch
        {
            [] => throw Reject("must either provide \"file\", \"registry\", or \"config\" for credential spec"),
            [var first, var second] => throw Reject($"cannot specify both {first} and {second} credential specs"),
            [var first, var second, var third] => throw Reject($"cannot specify both {first}, {second}, and {third} credential specs"),
            _ when sent.Config.Length > 0 => new CredentialSpec { Config = sent.Config },
            _ when sent.File.Length > 0 => new CredentialSpec { File = sent.File },
            _ => new CredentialSpec { Registry = sent.Registry },
        };
    }

    private static EngineApiException Reject(string reason) => EngineApiException.BadRequest($"invalid CredentialSpec: {reason}");
}
