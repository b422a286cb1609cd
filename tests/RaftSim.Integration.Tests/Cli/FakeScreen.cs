using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Threading.Channels;
using RaftSim.Cli;
using Spectre.Console;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// A terminal with a keyboard, which shows what a user would see after later output has overwritten earlier text.
/// </summary>
internal sealed class FakeScreen : TextWriter, IAnsiConsoleOutput
{
    private readonly Lock _writing = new();
    private readonly TestReport _report = TestReport.Current;
    private readonly Channel<char> _keys = Channel.CreateUnbounded<char>();
    private readonly List<StringBuilder> _rows = [new()];
    private int _row;
    private int _column;

    public FakeScreen() => _report.Add(() => Text);

    public override Encoding Encoding => Encoding.UTF8;

    public TextWriter Writer => this;

    public bool IsTerminal => true;

    public int Width => 80;

    public int Height => 24;

    /// <summary>All text that is visible after scrolling up.</summary>
    public string Text
    {
        get
        {
            lock (_writing)
            {
                return string.Join('\n', _rows.Select(row => row.ToString().TrimEnd()));
            }
        }
    }

    public void SetEncoding(Encoding encoding)
    {
    }

    /// <summary>Returns a terminal that uses this screen.</summary>
    public Terminal Connect(Terminal terminal) => terminal with
    {
        Display = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = AnsiSupport.Yes,
            ColorSystem = ColorSystemSupport.Standard,
            Interactive = InteractionSupport.No,
            Out = this,
        }),
        ReadKeys = () => _keys.Reader,
    };

    /// <summary>Presses keys.</summary>
    public void Press(string keys)
    {
        foreach (char key in keys)
        {
            Assert.True(_keys.Writer.TryWrite(key));
        }
    }

    /// <summary>Waits until the screen meets a condition, and returns its text.</summary>
    public Task<string> WaitForAsync(Func<string, bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        Wait.UntilAsync(() => Task.FromResult(Text), holds, what);

    public override void Write(char value) => Write(value.ToString());

    public override void Write(string? value)
    {
        lock (_writing)
        {
            for (int i = 0; i < value!.Length; i++)
            {
                if (value[i] == '\e')
                {
                    int end = i + 2;
                    while (!char.IsAsciiLetter(value[end]))
                    {
                        end++;
                    }

                    Control(value[end], value[(i + 2)..end]);
                    i = end;
                }
                else
                {
                    Put(value[i]);
                }
            }
        }

        _report.Signal();
    }

    private void Control(char command, string argument)
    {
        switch (command)
        {
            case 'A':
                _row -= int.Parse(argument, CultureInfo.InvariantCulture);
                break;
            case 'J':
                _rows[_row].Length = Math.Min(_rows[_row].Length, _column);
                _rows.RemoveRange(_row + 1, _rows.Count - _row - 1);
                break;
            default:
                Assert.True(command == 'm', $"unknown control sequence {argument}{command}");
                break;
        }
    }

    private void Put(char value)
    {
        switch (value)
        {
            case '\r':
                _column = 0;
                return;
            case '\n':
                NextRow();
                return;
            default:
                if (_column == Width)
                {
                    NextRow();
                }

                StringBuilder row = _rows[_row];
                row.Append(' ', Math.Max(0, _column + 1 - row.Length));
                row[_column++] = value;
                return;
        }
    }

    private void NextRow()
    {
        _column = 0;
        if (++_row == _rows.Count)
        {
            _rows.Add(new());
        }
    }
}
