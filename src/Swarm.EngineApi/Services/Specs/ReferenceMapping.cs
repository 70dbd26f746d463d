// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts the references of containers to secrets and configs.</summary>
internal static class ReferenceMapping
{
    /// <summary>Converts a reference to a secret.</summary>
    public static DockerSecretReference ToDocker(SecretReference stored) => new()
    {
        File = ToDocker(stored.File),
        SecretId = stored.SecretId,
        SecretName = stored.SecretName,
    };

    /// <summary>Converts a reference to a config.</summary>
    public static DockerConfigReference ToDocker(ConfigReference stored) => new()
    {
        File = ToDocker(stored.File),
        Runtime = stored.Runtime is null ? null : new DockerRuntimeTarget(),
        ConfigId = stored.ConfigId,
        ConfigName = stored.ConfigName,
    };

    /// <summary>Converts a reference to a secret from a client.</summary>
    public static SecretReference ToStored(DockerSecretReference sent)
    {
        var reference = new SecretReference { SecretId = sent.SecretId, SecretName = sent.SecretName };
        if (sent.File is { } file)
        {
            reference.File = ToStored(file);
        }

        return reference;
    }

    /// <summary>Converts a reference to a config from a client.</summary>
    /// <exception cref="EngineApiException">The reference has no target, or two targets.</exception>
    public static ConfigReference ToStored(DockerConfigReference sent)
    {
        var reference = new ConfigReference { ConfigId = sent.ConfigId, ConfigName = sent.ConfigName };
        switch (sent.File, sent.Runtime)
        {
            case (null, null):
                throw EngineApiException.BadRequest("invalid Config: either File or Runtime should be set");
            case ({ } file, null):
                reference.File = ToStored(file);
                break;
            case (null, not null):
                reference.Runtime = new RuntimeTarget();
                break;
            default:
                throw EngineApiException.BadRequest("invalid Config: cannot specify both File and Runtime");
        }

        return reference;
    }

    private static DockerFileTarget? ToDocker(FileTarget? stored) =>
        stored is null ? null : new DockerFileTarget { Name = stored.Name, Uid = stored.Uid, Gid = stored.Gid, Mode = stored.Mode };

    private static FileTarget ToStored(DockerFileTarget sent) =>
        new() { Name = sent.Name, Uid = sent.Uid, Gid = sent.Gid, Mode = sent.Mode };
}
