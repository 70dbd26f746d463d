// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Propagation = Swarm.Api.Mount.Types.BindOptions.Types.Propagation;

namespace Swarm.Core;

/// <summary>Parses mounts in Docker's long syntax: type=volume,source=data,target=/data.</summary>
internal static class MountText
{
    /// <summary>Parses a mount.</summary>
    /// <param name="text">Comma-separated KEY=VALUE fields. Quote a field to include a comma.</param>
    public static Mount Parse(string text)
    {
        var mount = new Mount { Type = Mount.Types.Type.Volume };
        foreach (string field in SpecParser.SplitFields(text))
        {
            (string key, string value) = SpecParser.ParsePair(field);
            bool known = SetField(mount, key.ToLowerInvariant(), value) || SetOption(mount, key.ToLowerInvariant(), value);
            TextRules.MountField.Require(known, field);
        }

        TextRules.MountTarget.Require(mount.Target.Length > 0);
        RequireOptionsMatchType(mount);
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
                // As in Docker, a relative path such as ./data is resolved on the client machine.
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
                return SpecParser.SetRecursion(mount.BindOptions ??= new(), value);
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
                (string option, string optionValue) = SpecParser.ParsePair(value);
                ((mount.VolumeOptions ??= new()).DriverConfig ??= new()).Options[option] = optionValue;
                return true;
            case "volume-label":
                (string label, string labelValue) = SpecParser.ParsePair(value);
                (mount.VolumeOptions ??= new()).Labels[label] = labelValue;
                return true;
            case "tmpfs-size":
                (mount.TmpfsOptions ??= new()).SizeBytes = SpecParser.ParseBytes(value);
                return true;
            case "tmpfs-mode":
                (mount.TmpfsOptions ??= new()).Mode = SpecParser.ParseMode(value, "7777");
                return true;
            default:
                return false;
        }
    }

    private static void RequireOptionsMatchType(Mount mount)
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
