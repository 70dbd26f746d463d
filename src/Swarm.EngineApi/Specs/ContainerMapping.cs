// SPDX-License-Identifier: Apache-2.0
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Isolation = Swarm.Api.ContainerSpec.Types.Isolation;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts container specs. Registry credentials are not part of the Engine API spec.</summary>
[Mapper]
[UseStaticMapper(typeof(ValueMapping))]
[UseStaticMapper(typeof(MountMapping))]
[UseStaticMapper(typeof(PrivilegesMapping))]
internal static partial class ContainerMapping
{
    /// <summary>Converts a container spec, dropping secret and config references that have no target.</summary>
    [UserMapping(Ignore = true)]
    public static DockerContainerSpec ToDocker(ContainerSpec stored)
    {
        DockerContainerSpec container = Copy(stored);
        container.Secrets?.RemoveAll(static s => s.File is null);
        container.Configs?.RemoveAll(static c => c.File is null && c.Runtime is null);

        // Docker CLI 29 decodes these as addresses, and lists no service if one isn't.
        container.DnsConfig?.Nameservers?.RemoveAll(static server => !AddressText.IsPlain(server));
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
