// SPDX-License-Identifier: Apache-2.0
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using AppArmorMode = Swarm.Api.Privileges.Types.AppArmorOpts.Types.AppArmorMode;
using CredentialSpec = Swarm.Api.Privileges.Types.CredentialSpec;
using SeccompMode = Swarm.Api.Privileges.Types.SeccompOpts.Types.SeccompMode;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts container privileges.</summary>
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
        stored is not null && stored.SourceCase != CredentialSpec.SourceOneofCase.None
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
