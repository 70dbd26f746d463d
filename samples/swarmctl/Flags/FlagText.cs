// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Core;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Parses the flag syntax that only the command line uses. <see cref="SpecParser"/> handles the syntax shared with Compose files.
/// </summary>
internal static class FlagText
{
    /// <summary>Parses network attachments and their options.</summary>
    /// <param name="text">
    /// One or more network names or IDs, for example <c>back,alias=db,front</c>. The <c>alias</c> and <c>driver-opt</c> fields apply to the
    /// preceding network. Docker's <c>name=back,alias=db</c> syntax is also accepted.
    /// </param>
    /// <exception cref="SwarmException">The format is invalid (<see cref="FlagRules.NetworkFormat"/>).</exception>
    public static IReadOnlyList<NetworkAttachmentConfig> ParseNetworks(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var networks = new List<NetworkAttachmentConfig>();
        foreach (string field in text.Split(','))
        {
            bool isName = !field.Contains('=', StringComparison.Ordinal);
            (string key, string value) = isName ? new("name", field) : SpecParser.ParsePair(field);
            FlagRules.NetworkFormat.Require(value.Length > 0 && (key == "name" || networks.Count > 0));
            switch (key)
            {
                case "name":
                    networks.Add(new NetworkAttachmentConfig { Target = value });
                    break;
                case "alias":
                    networks[^1].Aliases.Add(value);
                    break;
                case "driver-opt":
                    (string option, string setting) = SpecParser.ParsePair(value);
                    networks[^1].DriverAttachmentOpts[option] = setting;
                    break;
                default:
                    throw FlagRules.NetworkFormat.Rejection();
            }
        }

        return networks;
    }

    /// <summary>Parses SOURCE:TARGET[:ro|rw].</summary>
    /// <param name="type">The mount type.</param>
    /// <exception cref="SwarmException">The format is invalid (<see cref="FlagRules.MountFormat"/>).</exception>
    public static Mount ParseMount(MountType type, string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        string[] parts = text.Split(':');
        bool ok = parts.Length is 2 or 3 && parts[0].Length > 0 && parts[1].Length > 0 && (parts.Length == 2 || parts[2] is "ro" or "rw");
        FlagRules.MountFormat.Require(ok);
        return new Mount
        {
            Type = type,
            Source = parts[0],
            Target = parts[1],
            Readonly = parts.Length == 3 && parts[2] == "ro",
        };
    }

    /// <summary>Parses a tmpfs mount: TARGET[:OPTION[,OPTION…]].</summary>
    /// <param name="text">The text, for example <c>/tmp:size=64m,mode=1777,ro</c>.</param>
    /// <exception cref="SwarmException">The format is invalid. See <see cref="FlagRules"/> for the possible reasons.</exception>
    public static Mount ParseTmpfs(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        string target = colon < 0 ? text : text[..colon];
        FlagRules.TmpfsFormat.Require(target.Length > 0);
        var mount = new Mount
        {
            Type = MountType.Tmpfs,
            Target = target,
            TmpfsOptions = new Mount.Types.TmpfsOptions(),
        };
        string options = colon < 0 ? "" : text[(colon + 1)..];
        foreach (string option in options.Split([';', ','], StringSplitOptions.RemoveEmptyEntries))
        {
            (string key, string value) = SpecParser.ParsePair(option);
            switch (key)
            {
                case "size":
                    mount.TmpfsOptions.SizeBytes = SpecParser.ParseBytes(value);
                    break;
                case "mode":
                    mount.TmpfsOptions.Mode = SpecParser.ParseMode(value, "7777");
                    break;
                case "ro" or "rw":
                    mount.Readonly = key == "ro";
                    break;
                default:
                    throw FlagRules.TmpfsFormat.Rejection();
            }
        }

        return mount;
    }

    /// <summary>Parses a ulimit: NAME=SOFT[:HARD].</summary>
    /// <param name="text">The text, for example <c>nofile=1024:2048</c>. -1 means no limit.</param>
    /// <returns>The ulimit. The hard limit defaults to the soft limit.</returns>
    /// <exception cref="SwarmException">The format is invalid (<see cref="FlagRules.Ulimit"/>).</exception>
    public static ContainerSpec.Types.Ulimit ParseUlimit(string text)
    {
        (string name, string values) = SpecParser.ParsePair(text);
        string[] parts = values.Split(':');
        bool softOk = long.TryParse(parts[0], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long soft);
        bool hardOk = long.TryParse(parts[^1], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long hard);
        FlagRules.Ulimit.Require(softOk && hardOk && parts.Length <= 2 && name.Length > 0);
        return new ContainerSpec.Types.Ulimit
        {
            Name = name,
            Soft = soft,
            Hard = hard,
        };
    }

    /// <summary>Parses a generic resource: KIND=COUNT.</summary>
    /// <param name="text">The text, for example <c>gpu=2</c>.</param>
    /// <exception cref="SwarmException">The format is invalid (<see cref="FlagRules.GenericResource"/>).</exception>
    public static GenericResource ParseGenericResource(string text)
    {
        (string kind, string value) = SpecParser.ParsePair(text);
        bool ok = long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out long count);
        FlagRules.GenericResource.Require(ok && kind.Length > 0);
        return new GenericResource
        {
            DiscreteResourceSpec = new DiscreteGenericResource { Kind = kind, Value = count },
        };
    }
}
