// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Google.Protobuf;
using Swarm.Api;
using AppArmorMode = Swarm.Api.Privileges.Types.AppArmorOpts.Types.AppArmorMode;
using SeccompMode = Swarm.Api.Privileges.Types.SeccompOpts.Types.SeccompMode;

namespace Swarm.Core;

/// <summary>Parses container security options in <c>docker run --security-opt</c> syntax. Thread-safe.</summary>
internal static class SecurityText
{
    /// <summary>Sets one security option.</summary>
    /// <param name="spec">The container spec to modify.</param>
    /// <param name="text">
    /// <list type="bullet">
    /// <item><c>no-new-privileges</c>, or <c>no-new-privileges=false</c></item>
    /// <item><c>seccomp=unconfined</c>, <c>seccomp=builtin</c>, or <c>seccomp=</c> with the JSON text of a profile</item>
    /// <item><c>apparmor=unconfined</c>, <c>apparmor=docker-default</c>, or <c>apparmor=</c> with a profile that exists on the nodes</item>
    /// <item><c>label=disable</c>, <c>label=user:USER</c>, <c>label=role:ROLE</c>, <c>label=type:TYPE</c> or <c>label=level:LEVEL</c></item>
    /// <item><c>credentialspec=file://NAME</c>, <c>credentialspec=registry://KEY</c> or <c>credentialspec=config://NAME</c> on Windows</item>
    /// </list>
    /// </param>
    /// <exception cref="SwarmException">
    /// <see cref="TextRules.SecurityOption"/> or <see cref="TextRules.SeccompProfile"/>: the option is malformed.
    /// </exception>
    public static void Apply(ContainerSpec spec, string text)
    {
        ArgumentNullException.ThrowIfNull(spec);
        ArgumentNullException.ThrowIfNull(text);
        int end = text.AsSpan().IndexOfAny('=', ':');
        string name = end < 0 ? text : text[..end];
        string value = end < 0 ? "" : text[(end + 1)..];
        Privileges privileges = spec.Privileges ?? new Privileges();
        bool isKnown = name switch
        {
            "no-new-privileges" => SetNoNewPrivileges(privileges, value),
            "seccomp" => SetSeccomp(privileges, value),
            "apparmor" => SetAppArmor(spec, privileges, value),
            "label" => SetLabel(privileges.SelinuxContext ??= new Privileges.Types.SELinuxContext(), value),
            "credentialspec" => SetCredentialSpec(privileges.CredentialSpec ??= new Privileges.Types.CredentialSpec(), value),
            _ => false,
        };
        TextRules.SecurityOption.Require(isKnown, text.Length > 40 ? text[..40] + "…" : text);
        spec.Privileges = privileges;
    }

    /// <summary>Formats a container's security options as strings.</summary>
    /// <returns>The non-default options. For a custom seccomp profile, only the size is shown.</returns>
    public static IEnumerable<string> Format(ContainerSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        Privileges privileges = spec.Privileges ?? new Privileges();
        List<string> options = privileges.NoNewPrivileges ? ["no-new-privileges"] : [];
        options.AddRange(
            privileges.Seccomp?.Mode switch
            {
                SeccompMode.Unconfined => ["seccomp=unconfined"],
                SeccompMode.Custom => [$"seccomp=({privileges.Seccomp.Profile.Length} bytes)"],
                _ => Array.Empty<string>(),
            }
        );
        if (privileges.Apparmor?.Mode == AppArmorMode.Disabled)
        {
            options.Add("apparmor=unconfined");
        }
        else if (spec.Labels.TryGetValue(ContainerBuilder.AppArmorLabel, out string? profile))
        {
            options.Add("apparmor=" + profile);
        }

        if (privileges.SelinuxContext is { } context)
        {
            options.AddRange(context.Disable ? ["label=disable"] : Array.Empty<string>());
            options.AddRange(
                new[] { ("user", context.User), ("role", context.Role), ("type", context.Type), ("level", context.Level) }
                    .Where(static label => label.Item2.Length > 0)
                    .Select(static label => $"label={label.Item1}:{label.Item2}")
            );
        }

        return options;
    }

    private static bool SetNoNewPrivileges(Privileges privileges, string value)
    {
        privileges.NoNewPrivileges = value is "" or "true";
        return value is "" or "true" or "false";
    }

    private static bool SetSeccomp(Privileges privileges, string value)
    {
        var seccomp = new Privileges.Types.SeccompOpts
        {
            Mode = value switch
            {
                "unconfined" => SeccompMode.Unconfined,
                "builtin" => SeccompMode.Default,
                _ => SeccompMode.Custom,
            },
        };
        if (seccomp.Mode == SeccompMode.Custom)
        {
            TextRules.SeccompProfile.Require(IsJsonObject(value));
            seccomp.Profile = ByteString.CopyFromUtf8(value);
        }

        privileges.Seccomp = seccomp;
        return true;
    }

    private static bool SetAppArmor(ContainerSpec spec, Privileges privileges, string value)
    {
        privileges.Apparmor = new Privileges.Types.AppArmorOpts
        {
            Mode = value == "unconfined" ? AppArmorMode.Disabled : AppArmorMode.Default,
        };
        spec.Labels.Remove(ContainerBuilder.AppArmorLabel);
        if (value is not ("unconfined" or "docker-default"))
        {
            spec.Labels[ContainerBuilder.AppArmorLabel] = value;
        }

        return value.Length > 0;
    }

    private static bool SetLabel(Privileges.Types.SELinuxContext context, string value)
    {
        int colon = value.IndexOf(':', StringComparison.Ordinal);
        string text = value[(colon + 1)..];
        switch (colon < 0 ? value : value[..colon])
        {
            case "disable" when colon < 0:
                context.Disable = true;
                return true;
            case "user":
                context.User = text;
                break;
            case "role":
                context.Role = text;
                break;
            case "type":
                context.Type = text;
                break;
            case "level":
                context.Level = text;
                break;
            default:
                return false;
        }

        return colon > 0 && text.Length > 0;
    }

    private static bool SetCredentialSpec(Privileges.Types.CredentialSpec spec, string value)
    {
        int separator = value.IndexOf("://", StringComparison.Ordinal);
        string text = separator < 0 ? "" : value[(separator + 3)..];
        switch (separator < 0 ? "" : value[..separator])
        {
            case "file":
                spec.File = text;
                break;
            case "registry":
                spec.Registry = text;
                break;
            case "config":
                spec.Config = text;
                break;
            default:
                return false;
        }

        return text.Length > 0;
    }

    private static bool IsJsonObject(string text)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(text);
            return document.RootElement.ValueKind == JsonValueKind.Object;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
