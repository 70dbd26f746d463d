// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>Turns a fake container's secrets and configs into files. Each is a mount, which keeps it out of snapshots.</summary>
internal static class FakeSecrets
{
    /// <exception cref="TaskControllerException">Temporary: a secret or config has not arrived on this node.</exception>
    public static IEnumerable<FakeMount> Mount(ContainerSpec spec, ITaskDependencies dependencies) =>
        [
            .. from secret in spec.Secrets
            where secret.File is not null
            select MountFile(secret.SecretName, "/run/secrets/", secret.File, dependencies.GetSecret(secret.SecretId)?.Spec.Data),
            .. from config in spec.Configs
            where config.File is not null
            select MountFile(config.ConfigName, "/", config.File, dependencies.GetConfig(config.ConfigId)?.Spec.Data),
        ];

    private static FakeMount MountFile(string name, string directory, FileTarget file, ByteString? data)
    {
        if (data is null)
        {
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, $"this node has not yet received {name}");
        }

        string path = file.Name.StartsWith('/') ? file.Name : directory + file.Name;
        return new FakeMount(name, path, IsReadOnly: true, new FakeFiles { Contents = { [""] = data.ToByteArray() } });
    }
}
