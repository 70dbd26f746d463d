// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using AppArmor = Swarm.Api.Privileges.Types.AppArmorOpts;
using CredentialSpec = Swarm.Api.Privileges.Types.CredentialSpec;
using Seccomp = Swarm.Api.Privileges.Types.SeccompOpts;
using SelinuxContext = Swarm.Api.Privileges.Types.SELinuxContext;
using Source = Swarm.Api.Privileges.Types.CredentialSpec.SourceOneofCase;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts the privileges of containers.</summary>
internal static class PrivilegesMapping
{
    /// <summary>Converts privileges.</summary>
    public static DockerPrivileges? ToDocker(Privileges? stored) => stored is null ? null : new DockerPrivileges
    {
        CredentialSpec = stored.CredentialSpec is { SourceCase: not Source.None } credentials
            ? new() { Config = credentials.Config, File = credentials.File, Registry = credentials.Registry }
            : null,
        SelinuxContext = stored.SelinuxContext is { } labels
            ? new() { Disable = labels.Disable, User = labels.User, Role = labels.Role, Type = labels.Type, Level = labels.Level }
            : null,
        Seccomp = stored.Seccomp is { } seccomp
            ? new() { Mode = EnumText.Write(seccomp.Mode), Profile = seccomp.Profile.ToByteArray() }
            : null,
        AppArmor = stored.Apparmor is { } profile ? new() { Mode = EnumText.Write(profile.Mode) } : null,
        NoNewPrivileges = stored.NoNewPrivileges,
    };

    /// <summary>Converts privileges from a client.</summary>
    /// <exception cref="EngineApiException">A value is not valid.</exception>
    public static Privileges? ToStored(DockerPrivileges? sent) => sent is null ? null : new Privileges
    {
        CredentialSpec = sent.CredentialSpec is { } credentials ? ToStored(credentials) : null,
        SelinuxContext = sent.SelinuxContext is { } labels
            ? new SelinuxContext
            {
                Disable = labels.Disable, User = labels.User, Role = labels.Role, Type = labels.Type, Level = labels.Level,
            }
            : null,
        Seccomp = sent.Seccomp is { } seccomp
            ? new Seccomp
            {
                Mode = EnumText.Read<Seccomp.Types.SeccompMode>(seccomp.Mode, "SeccompMode"),
                Profile = ByteString.CopyFrom(seccomp.Profile ?? []),
            }
            : null,
        Apparmor = sent.AppArmor is { } profile
            ? new AppArmor { Mode = EnumText.Read<AppArmor.Types.AppArmorMode>(profile.Mode, "AppArmorMode") }
            : null,
        NoNewPrivileges = sent.NoNewPrivileges,
    };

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
