// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Converts a container's privileges to engine security options.</summary>
internal static class SecurityOptions
{
    /// <exception cref="TaskControllerException">A mode is unknown, or a config has not arrived yet.</exception>
    public static List<string> Of(ContainerSpec spec, ITaskDependencies dependencies)
    {
        List<string> options = [];
        Privileges privileges = spec.Privileges ?? new Privileges();
        switch (privileges.CredentialSpec?.SourceCase)
        {
            case Privileges.Types.CredentialSpec.SourceOneofCase.File:
                options.Add("credentialspec=file://" + privileges.CredentialSpec.File);
                break;
            case Privileges.Types.CredentialSpec.SourceOneofCase.Registry:
                options.Add("credentialspec=registry://" + privileges.CredentialSpec.Registry);
                break;
            case Privileges.Types.CredentialSpec.SourceOneofCase.Config:
                // The engine can only resolve configs from its built-in swarm mode, so pass the content inline.
                string id = privileges.CredentialSpec.Config;
                Config config = dependencies.GetConfig(id)
                    ?? throw new TaskControllerException(TaskControllerErrorKind.Temporary, $"this node has not yet received config {id}");
                options.Add("credentialspec=raw://" + config.Spec.Data.ToStringUtf8());
                break;
        }

        if (privileges.SelinuxContext is { } selinux)
        {
            options.AddRange(selinux.Disable ? ["label=disable"] : Array.Empty<string>());
            options.AddRange(
                new[] { ("user", selinux.User), ("role", selinux.Role), ("level", selinux.Level), ("type", selinux.Type) }
                    .Where(static label => label.Item2.Length > 0)
                    .Select(static label => $"label={label.Item1}:{label.Item2}")
            );
        }

        switch (privileges.Seccomp?.Mode)
        {
            case null or Privileges.Types.SeccompOpts.Types.SeccompMode.Default:
                break;
            case Privileges.Types.SeccompOpts.Types.SeccompMode.Unconfined:
                options.Add("seccomp=unconfined");
                break;
            case Privileges.Types.SeccompOpts.Types.SeccompMode.Custom:
                options.Add("seccomp=" + privileges.Seccomp.Profile.ToStringUtf8());
                break;
            default:
                throw new TaskControllerException($"the seccomp mode {(int)privileges.Seccomp.Mode} is unknown");
        }

        if (privileges.Apparmor?.Mode == Privileges.Types.AppArmorOpts.Types.AppArmorMode.Disabled)
        {
            options.Add("apparmor=unconfined");
        }
        else if (spec.Labels.TryGetValue(ContainerBuilder.AppArmorLabel, out string? profile) && profile.Length > 0)
        {
            options.Add("apparmor=" + profile);
        }

        if (privileges.NoNewPrivileges)
        {
            options.Add("no-new-privileges");
        }

        return options;
    }
}
