// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using MountType = Swarm.Api.Mount.Types.Type;
using Propagation = Swarm.Api.Mount.Types.BindOptions.Types.Propagation;

namespace Swarm.Core.Internal;

/// <summary>Parses mounts in the formats of Docker. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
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
        return new Mount
        {
            Type = type,
            Source = parts[0],
            Target = parts[1],
            Readonly = parts.Length == 3 && parts[2] == "ro",
        };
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
        var mount = new Mount
        {
            Type = MountType.Tmpfs,
            Target = target,
            TmpfsOptions = new Mount.Types.TmpfsOptions(),
        };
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

    /// <summary>Sets what happens to the mounts below a bound path.</summary>
    /// <returns>False if the word is unknown. It then has the effect of <c>enabled</c>.</returns>
    public static bool SetRecursion(Mount.Types.BindOptions options, string word)
    {
        options.Nonrecursive = word == "disabled";
        options.Readonlynonrecursive = word == "writable";
        options.Readonlyforcerecursive = word == "readonly";
        return word is "enabled" or "disabled" or "writable" or "readonly";
    }
}

/// <summary>Parses mounts in the long format of Docker: type=volume,source=data,target=/data.</summary>
internal static class MountFields
{
    /// <summary>Parses a mount.</summary>
    /// <param name="text">The fields as KEY=VALUE, separated by commas. Quotes protect a comma in a field.</param>
    /// <returns>The mount.</returns>
    public static Mount Read(string text)
    {
        var mount = new Mount { Type = Mount.Types.Type.Volume };
        foreach (string field in SpecText.SplitFields(text))
        {
            (string key, string value) = SpecText.ParsePair(field);
            bool known = SetField(mount, key.ToLowerInvariant(), value) || SetOption(mount, key.ToLowerInvariant(), value);
            TextRules.MountField.Require(known, field);
        }

        TextRules.MountTarget.Require(mount.Target.Length > 0);
        RequireOptionsOfItsType(mount);
        return mount;
    }

    private static bool SetField(Mount mount, string key, string value)
    {
        switch (key)
        {
            case "type":
                bool known = Enum.TryParse(value, ignoreCase: true, out Mount.Types.Type type) && Enum.IsDefined(type);
                TextRules.MountType.Require(known && !char.IsAsciiDigit(value[0]));
                mount.Type = type;
                return true;
            case "source" or "src":
                // As in Docker, ./data is a path on the machine of the user.
                mount.Source = value.StartsWith('.') ? Path.GetFullPath(value) : value;
                return true;
            case "target" or "dst" or "destination":
                mount.Target = value;
                return true;
            case "readonly" or "ro":
                mount.Readonly = IsTrue(key, value);
                return true;
            case "consistency":
                // Docker ignores unknown values.
                mount.Consistency = Enum.TryParse(value, ignoreCase: true, out Mount.Types.Consistency consistency) ? consistency : default;
                return true;
            default:
                return false;
        }
    }

    private static bool SetOption(Mount mount, string key, string value)
    {
        switch (key)
        {
            case "bind-propagation":
                bool known = Enum.TryParse(value, ignoreCase: true, out Propagation propagation) && Enum.IsDefined(propagation);
                TextRules.MountPropagation.Require(known && !char.IsAsciiDigit(value[0]));
                (mount.BindOptions ??= new()).Propagation = propagation;
                return true;
            case "bind-nonrecursive":
                (mount.BindOptions ??= new()).Nonrecursive = IsTrue(key, value);
                return true;
            case "bind-recursive":
                return MountText.SetRecursion(mount.BindOptions ??= new(), value);
            case "volume-nocopy":
                (mount.VolumeOptions ??= new()).Nocopy = IsTrue(key, value);
                return true;
            case "volume-subpath":
                (mount.VolumeOptions ??= new()).Subpath = value;
                return true;
            case "volume-driver":
                ((mount.VolumeOptions ??= new()).DriverConfig ??= new()).Name = value;
                return true;
            case "volume-opt":
                (string option, string optionValue) = SpecText.ParsePair(value);
                ((mount.VolumeOptions ??= new()).DriverConfig ??= new()).Options[option] = optionValue;
                return true;
            case "volume-label":
                (string label, string labelValue) = SpecText.ParsePair(value);
                (mount.VolumeOptions ??= new()).Labels[label] = labelValue;
                return true;
            case "tmpfs-size":
                (mount.TmpfsOptions ??= new()).SizeBytes = SpecText.ParseBytes(value);
                return true;
            case "tmpfs-mode":
                (mount.TmpfsOptions ??= new()).Mode = MountText.ReadMode(value);
                return true;
            default:
                return false;
        }
    }

    private static void RequireOptionsOfItsType(Mount mount)
    {
        Require(mount.BindOptions is null, Mount.Types.Type.Bind, "the bind fields", mount);
        Require(mount.VolumeOptions is null, Mount.Types.Type.Volume, "the volume fields", mount);
        Require(mount.TmpfsOptions is null, Mount.Types.Type.Tmpfs, "the tmpfs fields", mount);
    }

    private static void Require(bool unset, Mount.Types.Type type, string fields, Mount mount) =>
        TextRules.MountOptions.Require(unset || mount.Type == type, fields, type.ToString().ToLowerInvariant());

    private static bool IsTrue(string key, string value)
    {
        bool isTrue = value.ToLowerInvariant() is "" or "true" or "t" or "1";
        TextRules.TrueOrFalse.Require(isTrue || value.ToLowerInvariant() is "false" or "f" or "0", key);
        return isTrue;
    }
}
