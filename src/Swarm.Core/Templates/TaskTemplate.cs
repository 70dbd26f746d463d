// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Swarm.Api;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Core;

/// <summary>
/// Expands {{…}} in the values of a task. Managers use it to check a spec, and executors use it to run the task. Supports this part of Go's
/// template language:
/// <list type="bullet">
/// <item>the fields .Service.ID, .Service.Name, .Service.Labels.KEY, .Node.ID, .Node.Hostname, .Node.Platform.Architecture,
/// .Node.Platform.OS, .Task.ID, .Task.Name and .Task.Slot</item>
/// <item>the functions index MAP "key" and join SEPARATOR STRING…</item>
/// <item>the conditions {{if VALUE}}, {{else if VALUE}}, {{else}} and {{end}}, with the functions eq, ne, and, or and not</item>
/// <item>strings in quotes or backquotes, pipes, comments, and trimming with {{- and -}}</item>
/// </list>
/// Other expressions are rejected with an error that contains them. Not thread-safe.
/// </summary>
public sealed class TaskTemplate
{
    private const int MaxDepth = 16;

    private readonly ApiTask? _task;
    private readonly NodeDescription? _node;

    // Expressions that are not part of the result are also checked. They can use values that this task does not have.
    private bool _isLeftOut;

    /// <summary>Creates a template context.</summary>
    /// <param name="task">The task. Null checks templates without a task: all fields are empty, and all labels exist.</param>
    /// <param name="node">The host name and platform of the node. Null if unknown.</param>
    public TaskTemplate(ApiTask? task, NodeDescription? node) => (_task, _node) = (task, node);

    /// <summary>
    /// Additional functions with one argument, by name. Templates in secrets and configs use the functions secret, config and env.
    /// </summary>
    public IReadOnlyDictionary<string, Func<string, string>> Functions { get; init; } =
        new Dictionary<string, Func<string, string>>(StringComparer.Ordinal);

    /// <summary>Encodes values of the task and node before they are inserted.</summary>
    public Func<string, string> Encode { get; init; } = static value => value;

    /// <summary>Expands a text.</summary>
    /// <param name="text">The text.</param>
    /// <returns>The text with the values of the task.</returns>
    /// <exception cref="FormatException">The template is invalid or not supported. The message contains the expression and its
    /// position.</exception>
    public string Expand(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int at = text.IndexOf("{{", StringComparison.Ordinal);
        if (at < 0)
        {
            return text;
        }

        var result = new StringBuilder(text.Length);
        var blocks = new TemplateBlocks(IsMet);
        int from = 0;
        while (at >= 0)
        {
            int end = EndOfAction(text, at + 2);
            if (end < 0)
            {
                throw Bad(text, at, at + 2, "{{ has no matching }}");
            }

            string action = text[(at + 2)..end];
            bool isActive = blocks.IsActive;
            int start = result.Length;
            result.Append(text, from, isActive ? at - from : 0);
            if (action.StartsWith("- ", StringComparison.Ordinal))
            {
                TrimEnd(result, start);
                action = action[2..];
            }

            from = end + 2;
            if (action.EndsWith(" -", StringComparison.Ordinal))
            {
                action = action[..^2];
                while (from < text.Length && IsSpace(text[from]))
                {
                    from++;
                }
            }

            try
            {
                if (!blocks.TryProcess(action.Trim(), at, end + 2))
                {
                    _isLeftOut = !isActive;
                    string value = Evaluate(action.Trim());
                    result.Append(isActive ? value : "");
                }
            }
            catch (FormatException e)
            {
                throw Bad(text, at, end + 2, e.Message);
            }

            at = text.IndexOf("{{", from, StringComparison.Ordinal);
        }

        return blocks.Open is not { } open ? result.Append(text, from, text.Length - from).ToString()
            : throw Bad(text, open.From, open.To, "{{if}} has no matching {{end}}");
    }

    // The action ends at the first closing braces outside of quotes.
    private static int EndOfAction(string text, int from)
    {
        char quote = '\0';
        for (int i = from; i < text.Length; i++)
        {
            char c = text[i];
            if (quote != '\0')
            {
                i += c == '\\' && quote == '"' ? 1 : 0;
                quote = c == quote ? '\0' : quote;
            }
            else if (c is '"' or '`')
            {
                quote = c;
            }
            else if (c == '}' && i + 1 < text.Length && text[i + 1] == '}')
            {
                return i;
            }
        }

        return -1;
    }

    private static bool IsSpace(char c) => c is ' ' or '\t' or '\r' or '\n';

    // Only the text before an action is trimmed, not the value of the previous action.
    private static void TrimEnd(StringBuilder text, int start)
    {
        while (text.Length > start && IsSpace(text[^1]))
        {
            text.Length--;
        }
    }

    private string Evaluate(string action)
    {
        if (action.StartsWith("/*", StringComparison.Ordinal) && action.EndsWith("*/", StringComparison.Ordinal))
        {
            return "";
        }

        return Text(EvaluateValue(action));
    }

    private bool IsMet(string condition, bool isNeeded)
    {
        _isLeftOut = !isNeeded;
        return IsTrue(EvaluateValue(condition));
    }

    private object EvaluateValue(string action)
    {
        var tokens = new TemplateTokens(action);
        object value = Pipeline(tokens, 0);
        return tokens.Next is null ? value : throw new FormatException($"unexpected '{tokens.Next}'");
    }

    // As in Go, empty values are false.
    private static bool IsTrue(object value) => value switch
    {
        bool isTrue => isTrue,
        string text => text.Length > 0,
        IDictionary<string, string> map => map.Count > 0,
        _ => true,
    };

    private object Pipeline(TemplateTokens tokens, int depth)
    {
        if (depth > MaxDepth)
        {
            throw new FormatException($"more than {MaxDepth} parentheses");
        }

        object value = Command(tokens, null, depth);
        while (tokens.Next == "|")
        {
            tokens.Take();
            value = Command(tokens, value, depth);
        }

        return value;
    }

    private object Command(TemplateTokens tokens, object? piped, int depth)
    {
        string first = tokens.Next ?? throw new FormatException("the expression is empty");
        bool isCall = char.IsAsciiLetter(first[0]);
        if (isCall)
        {
            tokens.Take();
        }

        var operands = new List<object>();
        while (tokens.Next is { } next && next is not ("|" or ")"))
        {
            operands.Add(Operand(tokens, depth));
        }

        if (!isCall)
        {
            return operands.Count == 1 && piped is null ? operands[0] : throw new FormatException($"'{first}' is not a function");
        }

        if (piped is not null)
        {
            operands.Add(piped);
        }

        return Call(first, operands);
    }

    private object Operand(TemplateTokens tokens, int depth)
    {
        string token = tokens.Take();
        if (token == "(")
        {
            object value = Pipeline(tokens, depth + 1);
            return tokens.Next is not null && tokens.Take() == ")" ? value : throw new FormatException("'(' has no matching ')'");
        }

        return token[0] switch
        {
            '"' or '`' => TemplateTokens.Unquote(token),
            '.' => Field(token),
            _ => throw new FormatException($"'{token}' is not supported"),
        };
    }

    private object Call(string name, List<object> operands)
    {
        switch (name)
        {
            case "index" when operands.Count == 2 && operands[0] is IDictionary<string, string> map:
                return map.TryGetValue(Text(operands[1]), out string? value) ? Encode(value) : "";
            case "index":
                throw new FormatException("use index with .Service.Labels and a key");
            case "join" when operands.Count >= 1:
                return string.Join(Text(operands[0]), operands.Skip(1).Select(Text));
            case "eq" when operands.Count >= 2:
                return operands.Skip(1).Select(Text).Contains(Text(operands[0]), StringComparer.Ordinal);
            case "ne" when operands.Count == 2:
                return !string.Equals(Text(operands[0]), Text(operands[1]), StringComparison.Ordinal);
            case "not" when operands.Count == 1:
                return !IsTrue(operands[0]);
            case "and" when operands.Count >= 1:
                return operands.Find(static value => !IsTrue(value)) ?? operands[^1];
            case "or" when operands.Count >= 1:
                return operands.Find(IsTrue) ?? operands[^1];
            case "eq" or "ne" or "not" or "and" or "or":
                throw new FormatException($"{name} has the wrong number of arguments");
            default:
                Func<string, string> function = Functions.GetValueOrDefault(name)
                    ?? throw new FormatException($"the function '{name}' is not supported");
                return operands.Count != 1 ? throw new FormatException($"{name} takes one argument")
                    : _isLeftOut ? ""
                    : function(Text(operands[0]));
        }
    }

    private object Field(string path)
    {
        const string Labels = ".Service.Labels.";
        if (path.StartsWith(Labels, StringComparison.Ordinal))
        {
            string key = path[Labels.Length..];
            return _task is null ? "" : ServiceLabels().TryGetValue(key, out string? value) ? Encode(value)
                : _isLeftOut ? ""
                : throw new FormatException($"the service has no label '{key}'");
        }

        return path == ".Service.Labels" ? ServiceLabels() : Encode(path switch
        {
            ".Service.ID" => _task?.ServiceId ?? "",
            ".Service.Name" => _task?.ServiceAnnotations?.Name ?? "",
            ".Node.ID" => _task?.NodeId ?? "",
            ".Node.Hostname" => _node?.Hostname ?? "",
            ".Node.Platform.Architecture" => _node?.Platform?.Architecture ?? "",
            ".Node.Platform.OS" => _node?.Platform?.Os ?? "",
            ".Task.ID" => _task?.Id ?? "",
            ".Task.Name" => _task is null ? "" : TaskNaming.Name(_task),
            ".Task.Slot" => _task is null ? ""
                : _task.Slot != 0 || _task.HasFirstSlot() ? _task.Slot.ToString(CultureInfo.InvariantCulture)
                : _task.NodeId,
            _ => throw new FormatException($"the field '{path}' does not exist. Available fields: "
                + ".Service.ID, .Service.Name, .Service.Labels.KEY, .Node.ID, "
                + ".Node.Hostname, .Node.Platform.Architecture, .Node.Platform.OS, .Task.ID, .Task.Name and .Task.Slot"),
        });
    }

    private IDictionary<string, string> ServiceLabels() =>
        (IDictionary<string, string>?)_task?.ServiceAnnotations?.Labels ?? new Dictionary<string, string>(StringComparer.Ordinal);

    private static string Text(object value) => value switch
    {
        string text => text,
        bool isTrue => isTrue ? "true" : "false",
        _ => throw new FormatException("cannot print all labels. Select one with .Service.Labels.KEY"),
    };

    private static FormatException Bad(string text, int from, int to, string reason)
    {
        const int maxShown = 80;
        int lineStart = text.LastIndexOf('\n', from) + 1;
        int line = text.AsSpan(0, lineStart).Count('\n') + 1;
        string place = text.Contains('\n', StringComparison.Ordinal) ? $"line {line}, character" : "character";
        string action = to - from > maxShown ? string.Concat(text.AsSpan(from, maxShown), "…") : text[from..to];
        return new FormatException($"{action.ReplaceLineEndings(" ")} at {place} {from - lineStart + 1}: {reason}");
    }
}

/// <summary>The {{if}} blocks of a template that are open at the current position. Not thread-safe.</summary>
/// <param name="isTrue">
/// Evaluates a condition. The second argument is false if the result does not matter, because the block is left out anyway.
/// </param>
internal sealed class TemplateBlocks(Func<string, bool, bool> isTrue)
{
    private readonly Stack<Block> _open = new();

    /// <summary>Whether the text at the current position is part of the result.</summary>
    public bool IsActive => !_open.TryPeek(out Block block) || block.IsActive;

    /// <summary>The position of the last open {{if}} in the template. Null if all blocks have ended.</summary>
    public (int From, int To)? Open => _open.TryPeek(out Block block) ? (block.From, block.To) : null;

    /// <summary>Processes an action that starts, continues or ends a block.</summary>
    /// <param name="action">The action, without spaces around it.</param>
    /// <param name="from">The start of the action in the template.</param>
    /// <param name="to">The end of the action in the template.</param>
    /// <returns>False if the action is an expression.</returns>
    /// <exception cref="FormatException">The action does not fit to the open blocks, or its condition is invalid.</exception>
    public bool TryProcess(string action, int from, int to)
    {
        (string word, string rest) = Split(action);
        switch (word)
        {
            case "if":
                bool isOuterActive = IsActive;
                bool isMet = isTrue(rest, isOuterActive) && isOuterActive;
                _open.Push(new Block(from, to, isOuterActive, isMet, isMet, HasElse: false));
                return true;
            case "else":
                if (!_open.TryPop(out Block block) || block.HasElse)
                {
                    throw new FormatException("{{else}} has no matching {{if}}");
                }

                _open.Push(Continue(block, rest));
                return true;
            case "end":
                if (rest.Length > 0 || !_open.TryPop(out _))
                {
                    throw new FormatException(rest.Length > 0 ? $"unexpected '{rest}'" : "{{end}} has no matching {{if}}");
                }

                return true;
            default:
                return false;
        }
    }

    private Block Continue(Block block, string rest)
    {
        bool isOpen = block.IsOuterActive && !block.WasActive;
        if (rest.Length == 0)
        {
            return block with { IsActive = isOpen, HasElse = true };
        }

        (string word, string condition) = Split(rest);
        if (word != "if")
        {
            throw new FormatException($"unexpected '{rest}'");
        }

        bool isMet = isTrue(condition, isOpen) && isOpen;
        return block with { IsActive = isMet, WasActive = block.WasActive || isMet };
    }

    private static (string Word, string Tail) Split(string action)
    {
        int end = action.AsSpan().IndexOfAny(" \t\r\n(");
        return end < 0 ? (action, "") : (action[..end], action[end..].Trim());
    }

    private readonly record struct Block(int From, int To, bool IsOuterActive, bool IsActive, bool WasActive, bool HasElse);
}

/// <summary>The tokens of one {{action}}: names, field paths, strings, pipes and parentheses.</summary>
internal sealed class TemplateTokens
{
    private readonly List<string> _tokens = [];
    private int _at;

    /// <exception cref="FormatException">A string has no closing quote.</exception>
    public TemplateTokens(string action)
    {
        int i = 0;
        while (i < action.Length)
        {
            char c = action[i];
            int end = c switch
            {
                ' ' or '\t' or '\r' or '\n' => i,
                '|' or '(' or ')' => i + 1,
                '"' or '`' => EndOfString(action, i),
                _ => EndOfWord(action, i),
            };
            if (end == i)
            {
                i++;
                continue;
            }

            _tokens.Add(action[i..end]);
            i = end;
        }
    }

    /// <summary>The next token. Null at the end.</summary>
    public string? Next => _at < _tokens.Count ? _tokens[_at] : null;

    /// <summary>Removes and returns the next token.</summary>
    /// <exception cref="FormatException">There are no more tokens.</exception>
    public string Take() => _at < _tokens.Count ? _tokens[_at++] : throw new FormatException("the expression is incomplete");

    /// <summary>Gets the text of a quoted string.</summary>
    /// <exception cref="FormatException">The string contains an unknown escape sequence.</exception>
    public static string Unquote(string token)
    {
        string inner = token[1..^1];
        if (token[0] == '`' || !inner.Contains('\\', StringComparison.Ordinal))
        {
            return inner;
        }

        var result = new StringBuilder(inner.Length);
        for (int i = 0; i < inner.Length; i++)
        {
            result.Append(inner[i] != '\\' ? inner[i] : inner[++i] switch
            {
                'n' => '\n',
                't' => '\t',
                'r' => '\r',
                '\\' => '\\',
                '"' => '"',
                '\'' => '\'',
                char other => throw new FormatException($"the escape sequence '\\{other}' is not supported"),
            });
        }

        return result.ToString();
    }

    private static int EndOfString(string action, int from)
    {
        for (int i = from + 1; i < action.Length; i++)
        {
            if (action[i] == action[from])
            {
                return i + 1;
            }

            i += action[i] == '\\' && action[from] == '"' ? 1 : 0;
        }

        throw new FormatException("a string has no closing quote");
    }

    private static int EndOfWord(string action, int from)
    {
        int end = action.AsSpan(from).IndexOfAny(" \t\r\n|()\"`");
        return end < 0 ? action.Length : from + end;
    }
}
