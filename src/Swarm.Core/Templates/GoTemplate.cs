// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.RegularExpressions;

namespace Swarm.Core;

/// <summary>
/// Interprets a subset of Go's template language: {{if}}, {{else if}}, {{range}}, {{else}}, {{end}}, function calls, pipelines,
/// parentheses, comments, and whitespace trimming with {{- and -}}. Derived classes supply the values and functions. Not thread-safe.
/// </summary>
public abstract partial class GoTemplate
{
    private const int MaxDepth = 16;
    private const string Spaces = " \t\r\n";

    /// <summary>
    /// Gets whether the current expression is excluded from the output. Such expressions are evaluated only for validation and may refer to
    /// missing values.
    /// </summary>
    protected bool IsSkipped { get; private set; }

    /// <summary>Gets the value of <c>.</c>, which is the current element inside {{range}} and the root data elsewhere.</summary>
    protected object? Dot { get; private set; }

    /// <summary>Expands a template.</summary>
    /// <param name="data">The initial value of <see cref="Dot"/>.</param>
    /// <param name="describe">
    /// An optional callback that produces an outline instead: blocks are omitted, and every other expression is replaced by the callback's
    /// result.
    /// </param>
    /// <returns>The expanded string.</returns>
    /// <exception cref="FormatException">The template is invalid. The message contains the expression and its position.</exception>
    protected string Run(string text, object? data = null, Func<string, string>? describe = null)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (!text.Contains("{{", StringComparison.Ordinal))
        {
            return text;
        }

        // Use an explicit stack instead of recursion so that a deeply nested template cannot overflow a manager's call stack.
        var blocks = new Stack<Block>();
        var result = new StringBuilder(text.Length);
        int from = 0;
        while (text.IndexOf("{{", from, StringComparison.Ordinal) is >= 0 and int at)
        {
            int to = EndOfAction(text, at);
            bool isActive = !blocks.TryPeek(out Block outer) || outer.IsActive;
            IsSkipped = !isActive || describe is not null;
            Dot = blocks.Count > 0 ? outer.Dot : data;
            try
            {
                string action = Normalize(text[(at + 2)..(to - 2)]);
                ReadOnlySpan<char> before = text.AsSpan(from, isActive ? at - from : 0);
                bool trimsBefore = action.StartsWith("- ", StringComparison.Ordinal);
                result.Append(trimsBefore ? before.TrimEnd(Spaces) : before);
                action = trimsBefore ? action[2..] : action;
                bool trimsAfter = action.EndsWith(" -", StringComparison.Ordinal);
                from = trimsAfter ? text.Length - text.AsSpan(to).TrimStart(Spaces).Length : to;
                action = (trimsAfter ? action[..^2] : action).Trim();
                (string word, string rest) = Split(action);
                if (word is "if" or "range")
                {
                    var block = new Block(word, at, to, from, Dot, IsDecided: IsSkipped);
                    blocks.Push(
                        word == "if" ? Branch(block, rest) : NextElement(block with { Elements = new(ElementsOf(Evaluate(rest))) })
                    );
                }
                else if (word is "else" or "end" && outer.Elements is { Count: > 0 })
                {
                    blocks.Push(NextElement(blocks.Pop()));
                    from = outer.Body;
                }
                else if (word is "else" or "end")
                {
                    EndBranch(blocks, word, rest);
                }
                else if (!action.StartsWith("/*", StringComparison.Ordinal) || !action.EndsWith("*/", StringComparison.Ordinal))
                {
                    string value = Print(Evaluate(action));
                    result.Append(isActive ? describe?.Invoke(action) ?? value : "");
                }
            }
            catch (FormatException e)
            {
                throw Bad(text, at, to, e.Message);
            }
        }

        return !blocks.TryPeek(out Block open)
            ? result.Append(text, from, text.Length - from).ToString()
            : throw Bad(text, open.From, open.To, "{{" + open.Word + "}} has no matching {{end}}");
    }

    /// <summary>Evaluates an operand.</summary>
    /// <param name="word">A field, a number, or a string literal including its quotes.</param>
    /// <returns>The value.</returns>
    protected abstract object? Read(string word);

    /// <summary>Calls a function.</summary>
    /// <param name="name">The name of the function.</param>
    /// <param name="arguments">The arguments. A piped value is passed last.</param>
    /// <returns>The result.</returns>
    protected abstract object? Invoke(string name, IReadOnlyList<object?> arguments);

    /// <summary>Formats a value for output.</summary>
    /// <returns>The formatted value.</returns>
    protected abstract string Print(object? value);

    /// <summary>Determines whether a value counts as true in a condition.</summary>
    /// <param name="value">The value to test.</param>
    /// <returns>False if the value is empty.</returns>
    protected abstract bool IsTrue(object? value);

    /// <summary>
    /// Gets the elements for {{range}}. The default implementation rejects loops because they would let a short template run for a very
    /// long time.
    /// </summary>
    /// <param name="value">The list or map.</param>
    protected virtual IEnumerable<object?> ElementsOf(object? value) => throw new FormatException("the function 'range' is not supported");

    /// <summary>Rewrites alternative action syntax into Go's. The default implementation returns the action unchanged.</summary>
    /// <param name="action">The text between {{ and }}.</param>
    /// <returns>The action to run.</returns>
    protected virtual string Normalize(string action) => action;

    // An action ends at the first }} outside quotes.
    private static int EndOfAction(string text, int at)
    {
        char quote = '\0';
        for (int i = at + 2; i < text.Length; i++)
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
                return i + 2;
            }
        }

        throw Bad(text, at, at + 2, "{{ has no matching }}");
    }

    private static (string Word, string Tail) Split(string action) =>
        action.AsSpan().IndexOfAny(Spaces + "(") is >= 0 and int end ? (action[..end], action[end..].Trim()) : (action, "");

    private static Block NextElement(Block block) =>
        block.Elements!.TryDequeue(out object? element) ? block with { IsActive = true, IsDecided = true, Dot = element } : block;

    private Block Branch(Block block, string condition)
    {
        IsSkipped = block.IsDecided;
        Dot = block.Dot;
        bool isMet = IsTrue(Evaluate(condition)) && !block.IsDecided;
        return block with { IsActive = isMet, IsDecided = block.IsDecided || isMet };
    }

    private void EndBranch(Stack<Block> blocks, string word, string rest)
    {
        (string next, string condition) = Split(rest);
        if (rest.Length > 0 && (word, next) is not ("else", "if"))
        {
            throw new FormatException($"unexpected '{rest}'");
        }

        if (!blocks.TryPop(out Block block) || (word == "else" && block.HasElse))
        {
            throw new FormatException("{{" + word + "}} has no matching {{if}}");
        }

        if (word == "else")
        {
            blocks.Push(rest.Length > 0 ? Branch(block, condition) : block with { IsActive = !block.IsDecided, HasElse = true });
        }
    }

    private object? Evaluate(string expression)
    {
        var tokens = new Queue<string>();
        foreach (ValueMatch token in Token().EnumerateMatches(expression))
        {
            tokens.Enqueue(expression.Substring(token.Index, token.Length));
        }

        object? value = Pipeline(tokens, 0);
        return tokens.Count == 0 ? value : throw new FormatException($"unexpected '{tokens.Peek()}'");
    }

    private object? Pipeline(Queue<string> tokens, int depth)
    {
        object? value = depth <= MaxDepth ? Command(tokens, [], depth) : throw new FormatException($"more than {MaxDepth} parentheses");
        while (tokens.TryPeek(out string? next) && next == "|")
        {
            tokens.Dequeue();
            value = Command(tokens, [value], depth);
        }

        return value;
    }

    private object? Command(Queue<string> tokens, ReadOnlySpan<object?> piped, int depth)
    {
        string first = tokens.Count > 0 ? tokens.Peek() : throw new FormatException("the expression is empty");
        string? function = char.IsAsciiLetter(first[0]) ? tokens.Dequeue() : null;
        var operands = new List<object?>();
        while (tokens.TryPeek(out string? next) && next is not ("|" or ")"))
        {
            tokens.Dequeue();
            operands.Add(next == "(" ? Pipeline(tokens, depth + 1) : Read(next));
            if (next == "(" && !tokens.TryDequeue(out _))
            {
                throw new FormatException("'(' has no matching ')'");
            }
        }

        operands.AddRange(piped);
        if (function is not null)
        {
            return Invoke(function, operands);
        }

        if (operands.Count == 1 && piped.IsEmpty)
        {
            return operands[0];
        }

        throw new FormatException($"'{first}' is not a function");
    }

    private static FormatException Bad(string text, int from, int to, string reason)
    {
        const int maxShown = 80;
        int lineStart = text.LastIndexOf('\n', from) + 1;
        int line = text.AsSpan(0, lineStart).Count('\n') + 1;
        string place = text.Contains('\n', StringComparison.Ordinal) ? $"line {line}, character" : "character";
        string action = to - from > maxShown ? string.Concat(text.AsSpan(from, maxShown), "…") : text[from..to];
        return new FormatException($"{action.ReplaceLineEndings(" ")} at {place} {from - lineStart + 1}: {reason}");
    }

    // Matches a quoted or backquoted string, a pipe, a parenthesis or a word. EndOfAction has already rejected unterminated strings.
    [GeneratedRegex(
        """
            "(?>(?:[^"\\]+|\\.)*)"|`[^`]*`|[|()]|[^ \t\r\n|()"`]+
            """,
        RegexOptions.Singleline
    )]
    private static partial Regex Token();

    // An open {{if}} or {{range}} whose action spans From..To and whose content starts at Body. IsActive means the current branch is being
    // rendered, IsDecided means later branches are skipped, and Elements holds the remaining loop items.
    private readonly record struct Block(
        string Word,
        int From,
        int To,
        int Body,
        object? Dot,
        bool IsDecided,
        bool IsActive = false,
        bool HasElse = false,
        Queue<object?>? Elements = null
    );
}
