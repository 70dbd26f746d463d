// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>An immutable reference to a secret or config, and the file that exposes it in a container.</summary>
internal sealed record FileReference
{
    /// <summary>Creates a reference to the named secret or config, with an optional target file name.</summary>
    public FileReference(string name, string? fileName = null)
    {
        Name = name;
        HasFile = fileName is not null;
        FileName = fileName ?? name;
    }

    /// <summary>Gets the name of the secret or config.</summary>
    public string Name { get; private init; }

    /// <summary>Gets whether the user set the name, owner or mode of the file.</summary>
    public bool HasFile { get; private init; }

    /// <summary>Gets the file name in the container. The default is the name of the secret or config.</summary>
    internal string FileName { get; private init; }

    /// <summary>Gets the ID of the user that owns the file. The default is 0.</summary>
    public string Uid { get; init; } = "0";

    /// <summary>Gets the ID of the group that owns the file. The default is 0.</summary>
    public string Gid { get; init; } = "0";

    /// <summary>Gets the file permissions. The default is <see cref="SwarmDefaults.SecretFileMode"/>.</summary>
    public uint Mode { get; init; } = SwarmDefaults.SecretFileMode;

    /// <summary>Parses references to secrets or configs.</summary>
    /// <param name="text">A comma-separated list of either NAME[:TARGET] references or the KEY=VALUE fields of a single reference.</param>
    /// <exception cref="SwarmException">The format is invalid. See <see cref="FlagRules"/> for the possible reasons.</exception>
    public static IReadOnlyList<FileReference> ParseAll(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int equals = text.IndexOf('=', StringComparison.Ordinal);
        bool hasFields = equals >= 0 && !text.AsSpan(0, equals).ContainsAny(",:");
        return hasFields ? [ReadFields(SpecParser.SplitFields(text))] : [.. text.Split(',').Select(ReadShort)];
    }

    /// <summary>Converts this instance to a secret reference for a container spec.</summary>
    /// <returns>A new message.</returns>
    public SecretReference ToSecret() => new() { SecretName = Name, File = ToTarget() };

    /// <summary>Converts this instance to a config reference for a container spec.</summary>
    /// <returns>A new message.</returns>
    public ConfigReference ToConfig() => new() { ConfigName = Name, File = ToTarget() };

    private FileTarget ToTarget() =>
        new()
        {
            Name = FileName,
            Uid = Uid,
            Gid = Gid,
            Mode = Mode,
        };

    private static FileReference ReadShort(string text)
    {
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        string name = colon < 0 ? text : text[..colon];
        FlagRules.FileFormat.Require(name.Length > 0 && !name.Contains('=', StringComparison.Ordinal) && colon != text.Length - 1);
        string file = text[(colon + 1)..];
        return new FileReference(name, file == name ? null : file);
    }

    private static FileReference ReadFields(IEnumerable<string> fields)
    {
        var file = new FileReference("");
        foreach (string field in fields)
        {
            (string key, string value) = SpecParser.ParsePair(field);
            FlagRules.FileFormat.Require(value.Length > 0);
            file = key.ToLowerInvariant() switch
            {
                "source" or "src" => file with { Name = value },
                "target" => file with { HasFile = true, FileName = value },
                "uid" => file with { HasFile = true, Uid = Id(key, value) },
                "gid" => file with { HasFile = true, Gid = Id(key, value) },
                "mode" => file with { HasFile = true, Mode = SpecParser.ParseMode(value, "0777") },
                _ => throw FlagRules.FileField.Rejection(key),
            };
        }

        FlagRules.FileSource.Require(file.Name.Length > 0);
        return file.FileName.Length > 0 ? file : file with { FileName = file.Name };
    }

    private static string Id(string key, string value)
    {
        bool ok = uint.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out _);
        FlagRules.FileOwner.Require(ok, key, value);
        return value;
    }
}
