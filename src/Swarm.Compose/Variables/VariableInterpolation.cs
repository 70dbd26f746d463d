// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>Interpolates variables in a string, using the operators from the Compose specification.</summary>
/// <remarks>
/// <c>$NAME</c> and <c>${NAME}</c> expand to the value. <c>${NAME-default}</c> supplies a default, <c>${NAME+replacement}</c> substitutes
/// if the variable is set, and <c>${NAME?error}</c> fails if it is not. A colon before the operator treats an empty value as unset.
/// Expressions can be nested. <c>$$</c> is a literal dollar sign, and so is one that no name or brace follows.
/// </remarks>
/// <param name="at">The string's location, for error messages.</param>
/// <param name="find">Returns a variable's value, or null if it is not set.</param>
/// <param name="report">Called for each unset variable used without an operator. Such variables expand to an empty string.</param>
internal sealed class VariableInterpolation(ComposePosition at, Func<string, string?> find, Action<string> report)
{
    // Limits recursion so that nested variables cannot overflow the stack.
    private const int MaxDepth = 20;

    // Limits how much an error message quotes, because a value can be an entire file.
    private const int MaxQuote = 80;

    /// <summary>Replaces all variables.</summary>
    /// <returns>The interpolated string.</returns>
    /// <exception cref="SwarmException">An expression is malformed, or a required variable has no value.</exception>
    public string Expand(string text) => Expand(text, 0);

    private string Expand(string text, int depth)
    {
        if (depth > MaxDepth)
        {
            throw ComposeRules.Size.Rejection(at, $"{MaxDepth} levels of nested variables");
        }

        var result = new StringBuilder();
        int next = 0;
        while (text.IndexOf('$', next) is >= 0 and var dollar)
        {
            result.Append(text, next, dollar - next);
            int start = dollar + 1;
            switch (start < text.Length ? text[start] : ' ')
            {
                case '$':
                    result.Append('$');
                    next = start + 1;
                    break;
                case '{':
                    int end = FindEnd(text, start + 1);
                    result.Append(Evaluate(text[(start + 1)..end], depth));
                    next = end + 1;
                    break;
                default:
                    int length = GetNameLength(text.AsSpan(start));
                    result.Append(length > 0 ? Get(text.Substring(start, length)) : "$");
                    next = start + length;
                    break;
            }
        }

        return result.Append(text, next, text.Length - next).ToString();
    }

    // Finds the matching closing brace, skipping nested ${...} expressions.
    private int FindEnd(string text, int start)
    {
        int open = 1;
        for (int i = start; i < text.Length; i++)
        {
            if (text[i] == '$' && i + 1 < text.Length && text[i + 1] is '$' or '{')
            {
                open += text[++i] == '{' ? 1 : 0;
            }
            else if (text[i] == '}' && --open == 0)
            {
                return i;
            }
        }

        throw Reject(text);
    }

    private string Evaluate(string expression, int depth)
    {
        int length = GetNameLength(expression);
        Require(length > 0, $"${{{expression}}}");
        string name = expression[..length];
        string rest = expression[length..];
        if (rest.Length == 0)
        {
            return Get(name);
        }

        bool needsText = rest[0] == ':';
        string operation = needsText ? rest[1..] : rest;
        Require(operation.Length > 0, $"${{{expression}}}");
        string word = operation[1..];
        string? value = find(name);
        bool hasValue = needsText ? !string.IsNullOrEmpty(value) : value is not null;
        switch (operation[0])
        {
            case '-':
                return hasValue ? value! : Expand(word, depth + 1);
            case '+':
                return hasValue ? Expand(word, depth + 1) : "";
            case '?' when hasValue:
                return value!;
            case '?':
                string message = Expand(word, depth + 1);
                throw ComposeRules.Variable.Rejection(at, name, message.Length > 0 ? $": {message}" : "");
            default:
                throw Reject($"${{{expression}}}");
        }
    }

    private string Get(string name)
    {
        if (find(name) is { } value)
        {
            return value;
        }

        report(name);
        return "";
    }

    private static int GetNameLength(ReadOnlySpan<char> text)
    {
        int length = 0;
        while (
            length < text.Length
            && (char.IsAsciiLetter(text[length]) || text[length] == '_' || (length > 0 && char.IsAsciiDigit(text[length])))
        )
        {
            length++;
        }

        return length;
    }

    private void Require(bool isValid, string text)
    {
        if (!isValid)
        {
            throw Reject(text);
        }
    }

    private SwarmException Reject(string text) =>
        ComposeRules.Template.Rejection(at, text.Length > MaxQuote ? text[..MaxQuote] + "…" : text);
}
