// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>A spec flattened into field paths and formatted values.</summary>
internal sealed class SpecValues
{
    private const string EmptyMessage = "set";

    private static readonly TypeRegistry Payloads = TypeRegistry.FromMessages(ProcessSpec.Descriptor, InProcessSpec.Descriptor);

    private readonly IReadOnlyDictionary<string, string> _names;
    private readonly List<(string Path, string Value)> _values = [];
    private readonly HashSet<string> _messages = new(StringComparer.Ordinal);

    // Empty messages and zero-valued fields, which are reported only where the other spec differs.
    private readonly HashSet<string> _emptyMessages = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _defaults = new(StringComparer.Ordinal);

    /// <summary>Flattens a spec.</summary>
    /// <param name="names">Maps secret, config and volume IDs to names.</param>
    public SpecValues(ServiceSpec spec, IReadOnlyDictionary<string, string> names)
    {
        _names = names;
        Flatten(spec, "");
    }

    /// <summary>Gets the values to compare with another spec, keyed by field path.</summary>
    /// <returns>The values in field order, plus defaults for fields that only the other spec sets.</returns>
    public ILookup<string, string> GetValues(SpecValues other)
    {
        HashSet<string> set = [.. _values.Select(static v => v.Path)];
        IEnumerable<(string Path, string Value)> own = _values.Where(v =>
            !_emptyMessages.Contains(v.Path) || !other._messages.Contains(v.Path)
        );
        IEnumerable<(string Path, string Value)> defaults = other
            ._values.Where(v => !set.Contains(v.Path) && _defaults.ContainsKey(v.Path))
            .Select(v => (v.Path, _defaults[v.Path]));
        return own.Concat(defaults).ToLookup(static v => v.Path, static v => v.Value, StringComparer.Ordinal);
    }

    private void Flatten(IMessage message, string prefix)
    {
        foreach (FieldDescriptor field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            string path = prefix + field.Name;
            if (field.HasPresence && !field.Accessor.HasValue(message))
            {
                continue;
            }

            object value = field.Accessor.GetValue(message);
            if (field.IsMap)
            {
                foreach (DictionaryEntry entry in (IDictionary)value)
                {
                    _values.Add(($"{path}[{entry.Key}]", Format(entry.Value)));
                }
            }
            else if (field.IsRepeated)
            {
                _values.AddRange(
                    ((IList)value).Cast<object>().Select(item => SpecReferences.Describe(item, prefix, _names) ?? (path, Format(item)))
                );
            }
            else if (field.HasPresence || !IsDefault(value))
            {
                Add(path, value);
            }
            else if (value is not (string or ByteString))
            {
                _defaults[path] = Format(value);
            }
        }
    }

    private void Add(string path, object value)
    {
        IMessage? nested = value switch
        {
            Any any => any.Unpack(Payloads),
            Duration or Timestamp => null,
            IMessage message => message,
            _ => null,
        };
        if (nested is null)
        {
            _values.Add((path, value is long number ? FormatAmount(path, number) : Format(value)));
            return;
        }

        _messages.Add(path);
        int count = _values.Count;
        Flatten(nested, path + ".");
        if (_values.Count == count)
        {
            _emptyMessages.Add(path);
            _values.Add((path, EmptyMessage)); // For example the mode "global", which has no fields.
        }
    }

    // Most protobuf fields do not track presence, so a default value means the field is unset.
    private static bool IsDefault(object value) =>
        value switch
        {
            string text => text.Length == 0,
            ByteString bytes => bytes.IsEmpty,
            bool flag => !flag,
            _ => Convert.ToDouble(value, CultureInfo.InvariantCulture) == 0,
        };

    // Format without rounding, so that different values never look equal.
    private static string FormatAmount(string path, long value)
    {
        if (path.EndsWith(".nano_cpus", StringComparison.Ordinal))
        {
            return (value / 1e9m).ToString("0.#########", CultureInfo.InvariantCulture);
        }

        if (path.EndsWith(".memory_bytes", StringComparison.Ordinal) && value % (1 << 20) == 0)
        {
            return Format(value >> 20) + " MiB";
        }

        return Format(value);
    }

    private static string FormatPort(PortConfig port) =>
        string.Create(
                CultureInfo.InvariantCulture,
                $"{port.PublishedPort}:{port.TargetPort}/{port.Protocol.ToString().ToLowerInvariant()}"
                    + $"{(port.PublishMode == PortConfig.Types.PublishMode.Host ? " host" : "")} {port.Name}"
            )
            .TrimEnd();

    private static string Format(object? value) =>
        value switch
        {
            null => "",
            string text => text,
            bool flag => flag ? "true" : "false",
            ByteString bytes => $"{bytes.Length} bytes",
            Duration duration => duration.ToTimeSpan().TotalSeconds.ToString("0.#######", CultureInfo.InvariantCulture) + "s",
            PortConfig port => FormatPort(port),
            IMessage message => JsonFormatter.ToDiagnosticString(message),
            System.Enum name => name.ToString(),
            IFormattable number => number.ToString(null, CultureInfo.InvariantCulture),
            _ => value.ToString() ?? "",
        };
}

/// <summary>
/// Describes the secrets, configs and volumes in a spec. All versions of a secret share a field path and differ only in value.
/// </summary>
internal static class SpecReferences
{
    /// <summary>Describes a reference.</summary>
    /// <param name="item">An item from a repeated field in a spec.</param>
    /// <param name="prefix">The path of the containing message, with a trailing dot.</param>
    /// <param name="names">Maps secret, config and volume IDs to names.</param>
    /// <returns>
    /// The field path and value, such as "task.secrets[password]" and "password.v2", or null if the item is not a reference.
    /// </returns>
    public static (string Path, string Value)? Describe(object item, string prefix, IReadOnlyDictionary<string, string> names)
    {
        switch (item)
        {
            case SecretReference { SecretName.Length: > 0 } secret:
                return (
                    GetPath(prefix, ResourceType.Secret, secret.SecretName),
                    secret.SecretName + Describe(secret.SecretName, secret.File)
                );
            case ConfigReference { ConfigName.Length: > 0 } config:
                return (
                    GetPath(prefix, ResourceType.Config, config.ConfigName),
                    config.ConfigName + Describe(config.ConfigName, config.File)
                );
            case ResourceReference reference:
                string name = names.TryGetValue(reference.ResourceId, out string? found) ? found : reference.ResourceId;
                return (GetPath(prefix, reference.ResourceType, name), name);
            default:
                return null;
        }
    }

    private static string GetPath(string prefix, ResourceType type, string name) =>
        $"{prefix}{type.ToString().ToLowerInvariant()}s[{GetFirstName(name)}]";

    // Omits the defaults: a root-owned, world-readable file named after the first version.
    private static string Describe(string name, FileTarget? file)
    {
        string target = file is null || file.Name == GetFirstName(name) ? "" : ":" + file.Name;
        bool isDefault = file is null || (file.Uid == "0" && file.Gid == "0" && file.Mode == SwarmDefaults.SecretFileMode);
        return isDefault ? target : $"{target} (uid {file!.Uid}, gid {file.Gid}, mode 0{Convert.ToString(file.Mode & 0x1FF, 8)})";
    }

    private static string GetFirstName(string name)
    {
        int end = name.LastIndexOf(".v", StringComparison.OrdinalIgnoreCase);
        return end > 0 && DataVersion.MatchesBaseName(name, name[..end]) ? name[..end] : name;
    }
}
