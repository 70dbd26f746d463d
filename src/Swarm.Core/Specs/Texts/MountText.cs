// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Specs;

/// <summary>Parses mounts in the formats of Docker. Thread-safe.</summary>
public static class MountText
{
    /// <summary>Parses a mount with all options: type=volume,source=data,target=/data.</summary>
    /// <param name="text">The fields as KEY=VALUE, separated by commas. Quotes protect a comma in a field.</param>
    /// <returns>The mount.</returns>
    /// <exception cref="SwarmException">The text has another format. <see cref="TextRules"/> contains the reasons.</exception>
    public static Mount Parse(string text) => MountFields.Read(text);

    /// <summary>Parses SOURCE:TARGET[:ro|rw].</summary>
    /// <param name="type">The type of the mount.</param>
    /// <param name="text">The text.</param>
    /// <returns>The mount.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.MountForm"/>: the text has another format.</exception>
    public static Mount Parse(MountType type, string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        string[] parts = text.Split(':');
        bool ok = parts.Length is 2 or 3 && parts[0].Length > 0 && parts[1].Length > 0 && (parts.Length == 2 || parts[2] is "ro" or "rw");
        TextRules.MountForm.Require(ok);
        return new Mount { Type = type, Source = parts[0], Target = parts[1], Readonly = parts.Length == 3 && parts[2] == "ro" };
    }

    /// <summary>Parses a mount in memory: TARGET[:OPTION[,OPTION…]].</summary>
    /// <param name="text">The text, for example <c>/tmp:size=64m,mode=1777,ro</c>.</param>
    /// <returns>The mount.</returns>
    /// <exception cref="SwarmException">The text has another format. <see cref="TextRules"/> contains the reasons.</exception>
    public static Mount ParseTmpfs(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        string target = colon < 0 ? text : text[..colon];
        TextRules.TmpfsForm.Require(target.Length > 0);
        var mount = new Mount { Type = MountType.Tmpfs, Target = target, TmpfsOptions = new Mount.Types.TmpfsOptions() };
        string options = colon < 0 ? "" : text[(colon + 1)..];
        foreach (string option in options.Split([';', ','], StringSplitOptions.RemoveEmptyEntries))
        {
            (string key, string value) = SpecText.ParsePair(option);
            switch (key)
            {
                case "size":
                    mount.TmpfsOptions.SizeBytes = SpecText.ParseBytes(value);
                    break;
                case "mode":
                    mount.TmpfsOptions.Mode = ReadMode(value);
                    break;
                case "ro" or "rw":
                    mount.Readonly = key == "ro";
                    break;
                default:
                    throw TextRules.TmpfsForm.Rejection();
            }
        }

        return mount;
    }

    /// <summary>Parses the permissions of a mount in memory.</summary>
    /// <param name="octal">An octal number, for example 1777.</param>
    /// <returns>The mode with the bits of Unix. Docker Engines need it in this form.</returns>
    internal static uint ReadMode(string octal) => SpecText.ParseMode(octal, "7777");
}
