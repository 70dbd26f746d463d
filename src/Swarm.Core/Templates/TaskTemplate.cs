// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Text;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Expands {{…}} templates in a task spec, both for validation on managers and for execution on nodes. Supports the following subset of
/// Go's template language:
/// <list type="bullet">
/// <item>the fields .Service.ID, .Service.Name, .Service.Labels.KEY, .Node.ID, .Node.Hostname, .Node.Platform.Architecture,
/// .Node.Platform.OS, .Task.ID, .Task.Name and .Task.Slot</item>
/// <item>the functions index MAP "key" and join SEPARATOR STRING…</item>
/// <item>the conditionals {{if VALUE}}, {{else if VALUE}}, {{else}} and {{end}}, with the functions eq, ne, and, or and not</item>
/// <item>quoted and backquoted strings, pipelines, comments, and whitespace trimming with {{- and -}}</item>
/// </list>
/// Anything else fails with an error that quotes the expression. Not thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class TaskTemplate : GoTemplate
{
    private readonly ClusterTask? _task;
    private readonly NodeDescription? _node;

    /// <summary>Creates a template context.</summary>
    /// <param name="task">The task, or null to validate only, treating every field and label as present but empty.</param>
    /// <param name="node">The node's host name and platform, or null if unknown.</param>
    public TaskTemplate(ClusterTask? task, NodeDescription? node)
    {
        _task = task;
        _node = node;
    }

    /// <summary>Gets additional single-argument functions, keyed by name, such as <c>secret</c>, <c>config</c> and <c>env</c>.</summary>
    internal IReadOnlyDictionary<string, Func<string, string>> Functions { get; init; } =
        new Dictionary<string, Func<string, string>>(StringComparer.Ordinal);

    /// <summary>Gets the function that encodes task and node values before they are inserted.</summary>
    internal Func<string, string> Encode { get; init; } = static value => value;

    /// <summary>Expands a template.</summary>
    /// <returns>The expanded string.</returns>
    /// <exception cref="FormatException">The template is invalid or not supported. The message contains the expression and its
    /// position.</exception>
    public string Expand(string text) => Run(text);

    /// <summary>Gets a template that expands to exactly this string, both here and in Go.</summary>
    internal static string Escape(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.Replace("{{", """{{"{{"}}""", StringComparison.Ordinal);
    }

    /// <inheritdoc/>
    protected override bool IsTrue(object? value) => value is not (false or "" or IDictionary<string, string> { Count: 0 });

    /// <inheritdoc/>
    protected override string Print(object? value) =>
        value switch
        {
            string text => text,
            bool isTrue => isTrue ? "true" : "false",
            _ => throw new FormatException("cannot print all labels. Select one with .Service.Labels.KEY"),
        };

    /// <inheritdoc/>
    protected override object? Read(string word) =>
        word[0] switch
        {
            '"' or '`' => Unquote(word),
            '.' => Field(word),
            _ => throw new FormatException($"'{word}' is not supported"),
        };

    /// <inheritdoc/>
    protected override object? Invoke(string name, IReadOnlyList<object?> arguments)
    {
        switch (name)
        {
            case "index" when arguments.Count == 2 && arguments[0] is IDictionary<string, string> map:
                return map.TryGetValue(Print(arguments[1]), out string? value) ? Encode(value) : "";
            case "index":
                throw new FormatException("use index with .Service.Labels and a key");
            case "join" when arguments.Count >= 1:
                return string.Join(Print(arguments[0]), arguments.Skip(1).Select(Print));
            case "eq" when arguments.Count >= 2:
                return arguments.Skip(1).Select(Print).Contains(Print(arguments[0]), StringComparer.Ordinal);
            case "ne" when arguments.Count == 2:
                return !string.Equals(Print(arguments[0]), Print(arguments[1]), StringComparison.Ordinal);
            case "not" when arguments.Count == 1:
                return !IsTrue(arguments[0]);
            case "and" when arguments.Count >= 1:
                return arguments.FirstOrDefault(value => !IsTrue(value)) ?? arguments[^1];
            case "or" when arguments.Count >= 1:
                return arguments.FirstOrDefault(IsTrue) ?? arguments[^1];
            case "eq" or "ne" or "not" or "and" or "or":
                throw new FormatException($"{name} has the wrong number of arguments");
            default:
                Func<string, string> function = Functions.GetValueOrDefault(name)
                    ?? throw new FormatException($"the function '{name}' is not supported");
                if (arguments.Count != 1)
                {
                    throw new FormatException($"{name} takes one argument");
                }

                return IsSkipped ? "" : function(Print(arguments[0]));
        }
    }

    private object Field(string path)
    {
        const string Labels = ".Service.Labels.";
        if (path.StartsWith(Labels, StringComparison.Ordinal))
        {
            string key = path[Labels.Length..];
            if (_task is null)
            {
                return "";
            }

            if (ServiceLabels().TryGetValue(key, out string? value))
            {
                return Encode(value);
            }

            if (IsSkipped)
            {
                return "";
            }

            throw new FormatException($"the service has no label '{key}'");
        }

        return path == ".Service.Labels"
            ? ServiceLabels()
            : Encode(
                path switch
                {
                    ".Service.ID" => _task?.ServiceId ?? "",
                    ".Service.Name" => _task?.ServiceAnnotations?.Name ?? "",
                    ".Node.ID" => _task?.NodeId ?? "",
                    ".Node.Hostname" => _node?.Hostname ?? "",
                    ".Node.Platform.Architecture" => _node?.Platform?.Architecture ?? "",
                    ".Node.Platform.OS" => _node?.Platform?.Os ?? "",
                    ".Task.ID" => _task?.Id ?? "",
                    ".Task.Name" => _task is null ? "" : ObjectNaming.GetName(_task),
                    ".Task.Slot" when _task is null => "",
                    ".Task.Slot" => _task.Slot != 0 || _task.HasFirstSlot()
                        ? _task.Slot.ToString(CultureInfo.InvariantCulture)
                        : _task.NodeId,
                    _ => throw new FormatException(
                        $"the field '{path}' does not exist. Available fields: "
                            + ".Service.ID, .Service.Name, .Service.Labels.KEY, .Node.ID, "
                            + ".Node.Hostname, .Node.Platform.Architecture, .Node.Platform.OS, .Task.ID, .Task.Name and .Task.Slot"
                    ),
                }
            );
    }

    private IDictionary<string, string> ServiceLabels() =>
        (IDictionary<string, string>?)_task?.ServiceAnnotations?.Labels ?? new Dictionary<string, string>(StringComparer.Ordinal);

    private static string Unquote(string token)
    {
        string inner = token[1..^1];
        if (token[0] == '`' || !inner.Contains('\\', StringComparison.Ordinal))
        {
            return inner;
        }

        var result = new StringBuilder(inner.Length);
        for (int i = 0; i < inner.Length; i++)
        {
            if (inner[i] != '\\')
            {
                result.Append(inner[i]);
                continue;
            }

            i++;
            char unescaped = inner[i] switch
            {
                'n' => '\n',
                't' => '\t',
                'r' => '\r',
                '\\' => '\\',
                '"' => '"',
                '\'' => '\'',
                char other => throw new FormatException($"the escape sequence '\\{other}' is not supported"),
            };
            result.Append(unescaped);
        }

        return result.ToString();
    }
}
